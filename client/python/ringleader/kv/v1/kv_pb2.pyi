# mypy: ignore-errors
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class BatchGetRequest(_message.Message):
    __slots__ = ["bucket", "keys"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    keys: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, bucket: _Optional[str] = ..., keys: _Optional[_Iterable[str]] = ...) -> None: ...

class BatchGetResponse(_message.Message):
    __slots__ = ["values"]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    values: _containers.RepeatedCompositeFieldContainer[Value]
    def __init__(self, values: _Optional[_Iterable[_Union[Value, _Mapping]]] = ...) -> None: ...

class BatchWriteRequest(_message.Message):
    __slots__ = ["bucket", "call", "writes"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    WRITES_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    call: Call
    writes: _containers.RepeatedCompositeFieldContainer[Write]
    def __init__(self, bucket: _Optional[str] = ..., writes: _Optional[_Iterable[_Union[Write, _Mapping]]] = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class Call(_message.Message):
    __slots__ = ["attempt", "id"]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    id: str
    def __init__(self, id: _Optional[str] = ..., attempt: _Optional[int] = ...) -> None: ...

class CallResult(_message.Message):
    __slots__ = ["code", "index", "message", "more", "response"]
    CODE_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    RESPONSE_FIELD_NUMBER: _ClassVar[int]
    code: int
    index: int
    message: str
    more: bool
    response: bytes
    def __init__(self, index: _Optional[int] = ..., code: _Optional[int] = ..., message: _Optional[str] = ..., response: _Optional[bytes] = ..., more: bool = ...) -> None: ...

class CallsRequest(_message.Message):
    __slots__ = ["calls", "cancel", "wants_report"]
    CALLS_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    WANTS_REPORT_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[SharedCall]
    cancel: _containers.RepeatedScalarFieldContainer[int]
    wants_report: bool
    def __init__(self, calls: _Optional[_Iterable[_Union[SharedCall, _Mapping]]] = ..., cancel: _Optional[_Iterable[int]] = ..., wants_report: bool = ...) -> None: ...

class CallsResponse(_message.Message):
    __slots__ = ["results", "started", "window_bytes"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    WINDOW_BYTES_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[CallResult]
    started: int
    window_bytes: int
    def __init__(self, results: _Optional[_Iterable[_Union[CallResult, _Mapping]]] = ..., started: _Optional[int] = ..., window_bytes: _Optional[int] = ...) -> None: ...

class Change(_message.Message):
    __slots__ = ["expired", "expires_at_ms", "key", "old_value", "value"]
    EXPIRED_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    OLD_VALUE_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    expired: bool
    expires_at_ms: int
    key: str
    old_value: bytes
    value: bytes
    def __init__(self, key: _Optional[str] = ..., value: _Optional[bytes] = ..., old_value: _Optional[bytes] = ..., expired: bool = ..., expires_at_ms: _Optional[int] = ...) -> None: ...

class ChangesRequest(_message.Message):
    __slots__ = ["after", "bucket", "heartbeats", "limit", "prefix"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    HEARTBEATS_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    after: str
    bucket: str
    heartbeats: bool
    limit: int
    prefix: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., after: _Optional[str] = ..., limit: _Optional[int] = ..., heartbeats: bool = ...) -> None: ...

class ChangesResponse(_message.Message):
    __slots__ = ["changes", "position", "renews_position"]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    RENEWS_POSITION_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    position: str
    renews_position: bool
    def __init__(self, changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., position: _Optional[str] = ..., renews_position: bool = ...) -> None: ...

class CommitRequest(_message.Message):
    __slots__ = ["bucket", "call", "conditions", "locks", "reports_failure", "writes"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    LOCKS_FIELD_NUMBER: _ClassVar[int]
    REPORTS_FAILURE_FIELD_NUMBER: _ClassVar[int]
    WRITES_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    call: Call
    conditions: _containers.RepeatedCompositeFieldContainer[Condition]
    locks: _containers.RepeatedCompositeFieldContainer[Holding]
    reports_failure: bool
    writes: _containers.RepeatedCompositeFieldContainer[Write]
    def __init__(self, bucket: _Optional[str] = ..., conditions: _Optional[_Iterable[_Union[Condition, _Mapping]]] = ..., writes: _Optional[_Iterable[_Union[Write, _Mapping]]] = ..., locks: _Optional[_Iterable[_Union[Holding, _Mapping]]] = ..., reports_failure: bool = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class Condition(_message.Message):
    __slots__ = ["bucket", "exists", "key", "version"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    EXISTS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    exists: bool
    key: str
    version: int
    def __init__(self, key: _Optional[str] = ..., version: _Optional[int] = ..., exists: bool = ..., bucket: _Optional[str] = ...) -> None: ...

class DeletePrefixRequest(_message.Message):
    __slots__ = ["bucket", "prefix"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    prefix: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ...) -> None: ...

class DeletePrefixResponse(_message.Message):
    __slots__ = ["deleted"]
    DELETED_FIELD_NUMBER: _ClassVar[int]
    deleted: int
    def __init__(self, deleted: _Optional[int] = ...) -> None: ...

class DeleteRequest(_message.Message):
    __slots__ = ["bucket", "call", "if_owner", "if_version", "key"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    IF_OWNER_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    call: Call
    if_owner: int
    if_version: int
    key: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., if_version: _Optional[int] = ..., if_owner: _Optional[int] = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class Done(_message.Message):
    __slots__ = ["failure"]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    failure: Failure
    def __init__(self, failure: _Optional[_Union[Failure, _Mapping]] = ...) -> None: ...

class Entry(_message.Message):
    __slots__ = ["expires_at_ms", "key", "value", "version"]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    expires_at_ms: int
    key: str
    value: bytes
    version: int
    def __init__(self, key: _Optional[str] = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., expires_at_ms: _Optional[int] = ...) -> None: ...

class Failure(_message.Message):
    __slots__ = ["bucket", "key", "lost_lock", "message"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    LOST_LOCK_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    key: str
    lost_lock: LockName
    message: str
    def __init__(self, message: _Optional[str] = ..., bucket: _Optional[str] = ..., key: _Optional[str] = ..., lost_lock: _Optional[_Union[LockName, _Mapping]] = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ["bucket", "key"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    key: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ...) -> None: ...

class Holder(_message.Message):
    __slots__ = ["token", "value"]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    token: int
    value: bytes
    def __init__(self, token: _Optional[int] = ..., value: _Optional[bytes] = ...) -> None: ...

class Holding(_message.Message):
    __slots__ = ["holder", "lock"]
    HOLDER_FIELD_NUMBER: _ClassVar[int]
    LOCK_FIELD_NUMBER: _ClassVar[int]
    holder: int
    lock: LockName
    def __init__(self, lock: _Optional[_Union[LockName, _Mapping]] = ..., holder: _Optional[int] = ...) -> None: ...

class IncrementRequest(_message.Message):
    __slots__ = ["bucket", "by", "call", "key", "ttl_ms"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    BY_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    by: int
    call: Call
    key: str
    ttl_ms: int
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., by: _Optional[int] = ..., ttl_ms: _Optional[int] = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class IncrementResponse(_message.Message):
    __slots__ = ["expires_at_ms", "value"]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    expires_at_ms: int
    value: int
    def __init__(self, value: _Optional[int] = ..., expires_at_ms: _Optional[int] = ...) -> None: ...

class KeepRequest(_message.Message):
    __slots__ = ["bucket", "call", "is_renewal", "key", "owner", "term_ms", "value"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    IS_RENEWAL_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    TERM_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    call: Call
    is_renewal: bool
    key: str
    owner: int
    term_ms: int
    value: bytes
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., value: _Optional[bytes] = ..., owner: _Optional[int] = ..., term_ms: _Optional[int] = ..., is_renewal: bool = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class ListRequest(_message.Message):
    __slots__ = ["bucket", "keys_only", "page_token", "prefix"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    keys_only: bool
    page_token: str
    prefix: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., keys_only: bool = ..., page_token: _Optional[str] = ...) -> None: ...

class ListResponse(_message.Message):
    __slots__ = ["entries", "next_page_token"]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[Entry]
    next_page_token: str
    def __init__(self, entries: _Optional[_Iterable[_Union[Entry, _Mapping]]] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class LockName(_message.Message):
    __slots__ = ["name", "table"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    TABLE_FIELD_NUMBER: _ClassVar[int]
    name: str
    table: str
    def __init__(self, name: _Optional[str] = ..., table: _Optional[str] = ...) -> None: ...

class LockRequest(_message.Message):
    __slots__ = ["client", "lock", "place", "term_ms", "value", "wait_ms"]
    CLIENT_FIELD_NUMBER: _ClassVar[int]
    LOCK_FIELD_NUMBER: _ClassVar[int]
    PLACE_FIELD_NUMBER: _ClassVar[int]
    TERM_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    client: str
    lock: LockName
    place: Place
    term_ms: int
    value: bytes
    wait_ms: int
    def __init__(self, lock: _Optional[_Union[LockName, _Mapping]] = ..., value: _Optional[bytes] = ..., wait_ms: _Optional[int] = ..., client: _Optional[str] = ..., place: _Optional[_Union[Place, _Mapping]] = ..., term_ms: _Optional[int] = ...) -> None: ...

class LockResponse(_message.Message):
    __slots__ = ["offer", "place", "token", "waiting"]
    OFFER_FIELD_NUMBER: _ClassVar[int]
    PLACE_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    WAITING_FIELD_NUMBER: _ClassVar[int]
    offer: Holding
    place: Place
    token: int
    waiting: str
    def __init__(self, place: _Optional[_Union[Place, _Mapping]] = ..., waiting: _Optional[str] = ..., offer: _Optional[_Union[Holding, _Mapping]] = ..., token: _Optional[int] = ...) -> None: ...

class OpenBucketRequest(_message.Message):
    __slots__ = ["bucket", "history", "must_exist", "ordered"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    MUST_EXIST_FIELD_NUMBER: _ClassVar[int]
    ORDERED_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    history: bool
    must_exist: bool
    ordered: bool
    def __init__(self, bucket: _Optional[str] = ..., ordered: bool = ..., must_exist: bool = ..., history: bool = ...) -> None: ...

class OpenBucketResponse(_message.Message):
    __slots__ = ["history", "ordered"]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    ORDERED_FIELD_NUMBER: _ClassVar[int]
    history: bool
    ordered: bool
    def __init__(self, ordered: bool = ..., history: bool = ...) -> None: ...

class PageRequest(_message.Message):
    __slots__ = ["after", "bucket", "limit", "prefix", "reverse"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    after: str
    bucket: str
    limit: int
    prefix: str
    reverse: bool
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., after: _Optional[str] = ..., limit: _Optional[int] = ..., reverse: bool = ...) -> None: ...

class PageResponse(_message.Message):
    __slots__ = ["entries", "next"]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[Entry]
    next: str
    def __init__(self, entries: _Optional[_Iterable[_Union[Entry, _Mapping]]] = ..., next: _Optional[str] = ...) -> None: ...

class Place(_message.Message):
    __slots__ = ["ticket", "waiter"]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    WAITER_FIELD_NUMBER: _ClassVar[int]
    ticket: int
    waiter: int
    def __init__(self, waiter: _Optional[int] = ..., ticket: _Optional[int] = ...) -> None: ...

class PutRequest(_message.Message):
    __slots__ = ["bucket", "call", "if_absent", "if_version", "key", "ttl_ms", "value"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    IF_ABSENT_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    call: Call
    if_absent: bool
    if_version: int
    key: str
    ttl_ms: int
    value: bytes
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., value: _Optional[bytes] = ..., ttl_ms: _Optional[int] = ..., if_absent: bool = ..., if_version: _Optional[int] = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class RenewRequest(_message.Message):
    __slots__ = ["holding", "term_ms"]
    HOLDING_FIELD_NUMBER: _ClassVar[int]
    TERM_MS_FIELD_NUMBER: _ClassVar[int]
    holding: Holding
    term_ms: int
    def __init__(self, holding: _Optional[_Union[Holding, _Mapping]] = ..., term_ms: _Optional[int] = ...) -> None: ...

class SharedCall(_message.Message):
    __slots__ = ["method", "request", "timeout_ms"]
    METHOD_FIELD_NUMBER: _ClassVar[int]
    REQUEST_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    method: str
    request: bytes
    timeout_ms: int
    def __init__(self, method: _Optional[str] = ..., request: _Optional[bytes] = ..., timeout_ms: _Optional[int] = ...) -> None: ...

class TouchRequest(_message.Message):
    __slots__ = ["bucket", "call", "key", "ttl_ms"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    call: Call
    key: str
    ttl_ms: int
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., ttl_ms: _Optional[int] = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class UnlockRequest(_message.Message):
    __slots__ = ["call", "holding", "remove"]
    CALL_FIELD_NUMBER: _ClassVar[int]
    HOLDING_FIELD_NUMBER: _ClassVar[int]
    REMOVE_FIELD_NUMBER: _ClassVar[int]
    call: Call
    holding: Holding
    remove: bool
    def __init__(self, holding: _Optional[_Union[Holding, _Mapping]] = ..., remove: bool = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class UpdateRequest(_message.Message):
    __slots__ = ["bucket", "call", "give_up", "if_version", "key", "remove", "ticket", "ttl_ms", "value"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    GIVE_UP_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REMOVE_FIELD_NUMBER: _ClassVar[int]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    call: Call
    give_up: bool
    if_version: int
    key: str
    remove: bool
    ticket: bytes
    ttl_ms: int
    value: bytes
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., if_version: _Optional[int] = ..., value: _Optional[bytes] = ..., remove: bool = ..., give_up: bool = ..., ttl_ms: _Optional[int] = ..., ticket: _Optional[bytes] = ..., call: _Optional[_Union[Call, _Mapping]] = ...) -> None: ...

class UpdateResponse(_message.Message):
    __slots__ = ["applied", "current", "ticket"]
    APPLIED_FIELD_NUMBER: _ClassVar[int]
    CURRENT_FIELD_NUMBER: _ClassVar[int]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    applied: bool
    current: Value
    ticket: bytes
    def __init__(self, applied: bool = ..., current: _Optional[_Union[Value, _Mapping]] = ..., ticket: _Optional[bytes] = ...) -> None: ...

class Value(_message.Message):
    __slots__ = ["expires_at_ms", "found", "value", "version"]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    expires_at_ms: int
    found: bool
    value: bytes
    version: int
    def __init__(self, found: bool = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., expires_at_ms: _Optional[int] = ...) -> None: ...

class WatchLockRequest(_message.Message):
    __slots__ = ["heartbeats", "lock"]
    HEARTBEATS_FIELD_NUMBER: _ClassVar[int]
    LOCK_FIELD_NUMBER: _ClassVar[int]
    heartbeats: bool
    lock: LockName
    def __init__(self, lock: _Optional[_Union[LockName, _Mapping]] = ..., heartbeats: bool = ...) -> None: ...

class WatchLockResponse(_message.Message):
    __slots__ = ["state"]
    STATE_FIELD_NUMBER: _ClassVar[int]
    state: Holder
    def __init__(self, state: _Optional[_Union[Holder, _Mapping]] = ...) -> None: ...

class WatchPrefixRequest(_message.Message):
    __slots__ = ["bucket", "heartbeats", "prefix"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    HEARTBEATS_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    heartbeats: bool
    prefix: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., heartbeats: bool = ...) -> None: ...

class WatchPrefixResponse(_message.Message):
    __slots__ = ["deleted", "entries", "more", "reset"]
    DELETED_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    RESET_FIELD_NUMBER: _ClassVar[int]
    deleted: _containers.RepeatedScalarFieldContainer[str]
    entries: _containers.RepeatedCompositeFieldContainer[Entry]
    more: bool
    reset: bool
    def __init__(self, reset: bool = ..., entries: _Optional[_Iterable[_Union[Entry, _Mapping]]] = ..., deleted: _Optional[_Iterable[str]] = ..., more: bool = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ["bucket", "heartbeats", "key"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    HEARTBEATS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    heartbeats: bool
    key: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., heartbeats: bool = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ["state"]
    STATE_FIELD_NUMBER: _ClassVar[int]
    state: Value
    def __init__(self, state: _Optional[_Union[Value, _Mapping]] = ...) -> None: ...

class Write(_message.Message):
    __slots__ = ["bucket", "increment", "key", "remove", "ttl_ms", "value"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    INCREMENT_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REMOVE_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    increment: int
    key: str
    remove: bool
    ttl_ms: int
    value: bytes
    def __init__(self, key: _Optional[str] = ..., value: _Optional[bytes] = ..., ttl_ms: _Optional[int] = ..., remove: bool = ..., increment: _Optional[int] = ..., bucket: _Optional[str] = ...) -> None: ...
