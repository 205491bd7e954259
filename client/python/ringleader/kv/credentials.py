"""Finds an access key where the C++ library looks for it (client/connection/aws_profile.h)."""

import configparser
import contextlib
import os
import time
from collections.abc import Callable
from typing import NamedTuple

from .errors import ValidationError

_PROFILE_AGE_MAX_S = 1


class Credentials(NamedTuple):
    access_key_id: str
    secret_access_key: str
    session_token: str | None = None

    def __repr__(self) -> str:
        return f"Credentials({self.access_key_id!r}, ...)"


# A function is called before each attempt, on any thread, so it can return fresh keys. It must be quick.
CredentialsSource = Credentials | Callable[[], Credentials]


def _read_profile(name: str) -> Credentials:
    found: dict[str, str] = {}
    for variable, file, sections in (("AWS_CONFIG_FILE", "config", [f"profile {name}"] + [name] * (name == "default")),
                                     ("AWS_SHARED_CREDENTIALS_FILE", "credentials", [name])):
        path = os.path.expanduser(os.environ.get(variable) or f"~/.aws/{file}")
        parser = configparser.RawConfigParser(strict=False)
        try:
            parser.read(path, encoding="utf-8-sig")
        except (configparser.Error, UnicodeError):
            # The parser's message would quote the line, which may hold a secret.
            raise ValidationError(f"{path} is not a valid file of AWS profiles") from None
        for section in filter(parser.has_section, sections):
            found.update(parser[section])
    # A profile with role_arn stands for that role, so its own keys would act as the wrong principal.
    if "role_arn" in found or not found.get("aws_access_key_id") or not found.get("aws_secret_access_key"):
        raise ValidationError(f"a secured cluster needs credentials. Pass them, set AWS_ACCESS_KEY_ID, or give the "
                              f"profile '{name}' an aws_access_key_id and an aws_secret_access_key. role_arn, "
                              "credential_process and SSO are not supported")
    return Credentials(found["aws_access_key_id"], found["aws_secret_access_key"], found.get("aws_session_token"))


class _Profile:
    """Rereads a profile, and keeps the previous keys while it cannot."""

    def __init__(self, name: str) -> None:
        self._name, self._keys, self._read_at = name, _read_profile(name), time.monotonic()

    def __call__(self) -> Credentials:
        if time.monotonic() - self._read_at > _PROFILE_AGE_MAX_S:
            self._read_at = time.monotonic()
            with contextlib.suppress(ValidationError):
                self._keys = _read_profile(self._name)
        return self._keys


def find_credentials(given: CredentialsSource | None) -> Callable[[], Credentials]:
    if callable(given):
        return given
    if given is None and not os.environ.get("AWS_ACCESS_KEY_ID"):
        return _Profile(os.environ.get("AWS_PROFILE") or os.environ.get("AWS_DEFAULT_PROFILE") or "default")
    keys = given or Credentials(os.environ["AWS_ACCESS_KEY_ID"], os.environ.get("AWS_SECRET_ACCESS_KEY", ""),
                                os.environ.get("AWS_SESSION_TOKEN"))
    return lambda: keys
