"""Tells the SDK's code from the application's."""

from typing import Any

# The code of these modules makes the same request and result of the same input.
_KNOWN_MODULES = ("botocore.", "boto3.", "aiobotocore.", "aioboto3.", "pynamodb.connection.")


def name_of(function: Any) -> str:
    """Returns the module and the name. A wrapper may have copied the `__module__` of another, but not its globals."""
    for attribute in ("func", "__func__"):
        function = getattr(function, attribute, function)
    if type(function) is type(name_of):
        return f"{function.__globals__.get('__name__')}.{function.__qualname__}"
    return f"{type(function).__module__}.{type(function).__qualname__}"


def is_known(function: Any) -> bool:
    # PynamoDB's handler adds the application's headers.
    return (name_of(function).startswith(_KNOWN_MODULES)
            and not getattr(getattr(function, "__self__", None), "_extra_headers", None))
