#!/bin/sh -e
ddb() { aws dynamodb --endpoint-url "${ENDPOINT:-http://127.0.0.1:8000}" --output text "$@"; }

ddb create-table --table-name music --billing-mode PAY_PER_REQUEST --query TableDescription.TableStatus \
  --attribute-definitions AttributeName=artist,AttributeType=S --key-schema AttributeName=artist,KeyType=HASH
ddb wait table-exists --table-name music
ddb put-item --table-name music --item '{"artist": {"S": "Miles Davis"}, "song": {"S": "So What"}}'
ddb get-item --table-name music --key '{"artist": {"S": "Miles Davis"}}' --query Item.song.S
