"""Gets hits through PynamoDB, and sees each of its own writes."""

import os

from pynamodb.attributes import NumberAttribute, UnicodeAttribute
from pynamodb.models import Model

import ringleader


class Product(Model):
    class Meta:
        table_name, host = os.environ["TABLE"], os.environ["ENDPOINT"]

    id = UnicodeAttribute(hash_key=True)
    n = NumberAttribute()


cache = ringleader.cache(Product._get_connection().connection.client)
reads = [lambda: Product.get("a"), lambda: next(Product.query("a")), lambda: next(Product.batch_get(["a"]))]
for value, read in enumerate(reads):
    Product("a", n=value).save()
    while cache.statistics().hits == value:
        assert read().n == value
print(cache.statistics().hits)
