package main

import (
	"encoding/json"
	"reflect"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
)

var members = map[string]any{
	"S": types.AttributeValueMemberS{}, "N": types.AttributeValueMemberN{}, "B": types.AttributeValueMemberB{},
	"SS": types.AttributeValueMemberSS{}, "NS": types.AttributeValueMemberNS{}, "BS": types.AttributeValueMemberBS{},
	"L": types.AttributeValueMemberL{}, "M": types.AttributeValueMemberM{},
	"BOOL": types.AttributeValueMemberBOOL{}, "NULL": types.AttributeValueMemberNULL{},
}

func parse[Value any](text []byte) (value Value) {
	check(json.Unmarshal(text, &value))
	return value
}

// fill sets a value of the SDK from DynamoDB's wire format.
func fill(target reflect.Value, text json.RawMessage) {
	switch kind := target.Kind(); {
	case kind == reflect.Struct:
		for name, field := range parse[map[string]json.RawMessage](text) {
			fill(target.FieldByName(name), field)
		}
	case kind == reflect.Pointer && target.Type().Elem().Kind() == reflect.Struct:
		target.Set(reflect.New(target.Type().Elem()))
		fill(target.Elem(), text)
	case kind == reflect.Interface:
		for name, field := range parse[map[string]json.RawMessage](text) {
			member := reflect.New(reflect.TypeOf(members[name]))
			fill(member.Elem().Field(0), field)
			target.Set(member)
		}
	case kind == reflect.Map:
		target.Set(reflect.MakeMap(target.Type()))
		for name, field := range parse[map[string]json.RawMessage](text) {
			value := reflect.New(target.Type().Elem()).Elem()
			fill(value, field)
			target.SetMapIndex(reflect.ValueOf(name), value)
		}
	case kind == reflect.Slice && text[0] == '[':
		elements := parse[[]json.RawMessage](text)
		target.Set(reflect.MakeSlice(target.Type(), len(elements), len(elements)))
		for index, element := range elements {
			fill(target.Index(index), element)
		}
	default:
		check(json.Unmarshal(text, target.Addr().Interface()))
	}
}

// consume returns a value of the SDK in the wire format, and overwrites it.
func consume(value reflect.Value) any {
	if value.CanSet() {
		defer value.SetZero()
	}
	fields := map[string]any{}
	switch value.Kind() {
	case reflect.Pointer:
		return consume(value.Elem())
	case reflect.Interface:
		member := value.Elem().Elem()
		fields[strings.TrimPrefix(member.Type().Name(), "AttributeValueMember")] = consume(member.Field(0))
	case reflect.Struct:
		for index := range value.NumField() {
			name, field := value.Type().Field(index).Name, value.Field(index)
			if field.CanInterface() && name != "ResultMetadata" && (!field.IsZero() || field.CanInt()) {
				fields[name] = consume(field)
			}
		}
	case reflect.Map:
		for _, name := range value.MapKeys() {
			fields[name.String()] = consume(value.MapIndex(name))
		}
		value.Clear()
	case reflect.Slice:
		if data, isBinary := value.Interface().([]byte); isBinary {
			defer clear(data)
			return append([]byte{}, data...)
		}
		elements := []any{}
		for index := range value.Len() {
			elements = append(elements, consume(value.Index(index)))
		}
		return elements
	default:
		return value.Interface()
	}
	return fields
}
