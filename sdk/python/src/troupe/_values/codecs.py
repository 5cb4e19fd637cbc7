"""Turns type hints into the protocol's types, and into functions that convert their values.

A hint is compiled once, so that converting a value inspects no annotations. A converted value
shares nothing mutable with the original.

Encoding and decoding run none of the user's validators, which could change a stored value each
time, or lock it away. Only the decoders of `Types` that validate do, and those of an `ExactForm`.
"""

import annotationlib
import base64
import contextlib
import copy
import dataclasses
import enum
import functools
import inspect
import math
import re
import sys
import types
import typing
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, ClassVar, Literal, NamedTuple, get_args, get_origin
from uuid import UUID

import pydantic

from .._errors import DefinitionError, log, misdeclared
from .._errors import Mismatch as Mismatch
from .._lazy import lazy
from . import unset as _unset
from . import validators
from .defaults import reads_changing_source, repeats_its_value
from .exact import ExactForm, SortedFrozenSet, SortedSet, is_same, mismatch_of
from .unstored import Unstored, names_of_fields

REQUIRED: Any = inspect.Parameter.empty
ZERO: Any = object()  # As a default: the type's zero, which the server supplies.
_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,63}")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)
# The stored default of a generated field that may be None. For other types, it is null.
_UNGENERATED = {"$troupe.generated": True}
LOST = "would be lost"  # Starts the problem with a field that earlier releases dropped.
is_replaying = ContextVar("troupe.is_replaying", default=False)
# An earlier release has left out of its journals the generated defaults that it took for constant.
may_be_earlier = ContextVar("troupe.may_be_earlier", default=True)


class Retired:
    """`old: Annotated[int, Retired] = 0` marks a field or parameter that is no longer stored.
    `migrate` can still read the field, and its value is dropped afterwards."""


class Exact:
    """`Annotated[datetime, Exact]` stores the JSON that Pydantic makes of a value, in place of the
    usual form. A value that would not come back equal is rejected.

    It keeps microseconds, an offset from UTC and a model's extra fields, but no zone's name such
    as Europe/Paris. A model has this form anyway if it allows extra fields and needs the form for
    any field. Inside it, only a field that is None stays unset. Its JSON Schema appears in OpenAPI,
    but the cluster does not compare that between versions."""


class Codec(NamedTuple):
    type: Any  # As in a registration.
    encode: Callable[[Any], Any]
    decode: Callable[[Any], Any]
    json_schema: Any = None  # Of the "json" in `type`.


class Field(NamedTuple):
    name: str
    hint: Any
    default: Any = REQUIRED
    factory: Callable[..., Any] | None = None


def check_name(name: object) -> str:
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise DefinitionError(f"{name!r} is not a name: use up to 64 ASCII letters, digits and _")
    return name


def milliseconds(duration: timedelta) -> int:
    if not isinstance(duration, timedelta):
        raise _expected("a timedelta", duration)
    return duration // _MILLISECOND


def seconds(duration: timedelta, name: str) -> float:
    if not isinstance(duration, timedelta):
        raise TypeError(f"{name} must be a timedelta, not {duration!r:.60}")
    return duration.total_seconds()


def time_ms(when: datetime) -> int:
    if not isinstance(when, datetime) or when.utcoffset() is None:
        raise _expected("a datetime with a time zone", when)
    return (when - _EPOCH) // _MILLISECOND


def from_time_ms(count: int | str) -> datetime:
    return _EPOCH + int(count) * _MILLISECOND


def same(value: Any) -> Any:
    return value


def _expected(what: str, value: object) -> Mismatch:
    return Mismatch(f"expected {what}, got {type(value).__name__} {value!r:.60}")


def _instance(kind: type, what: str) -> Callable[[Any], Any]:
    def check(value: Any) -> Any:
        if not isinstance(value, kind):
            raise _expected(what, value)
        return value
    return check


def _integer(value: Any) -> int:
    if type(value) is not int and (isinstance(value, bool) or not isinstance(value, int)):
        raise _expected("an int", value)
    if not -0x8000_0000_0000_0000 <= value <= 0x7FFF_FFFF_FFFF_FFFF:
        raise Mismatch("the int does not fit in 64 bits")
    return value


def _double(value: Any) -> float | str:
    if not isinstance(value, (float, int)) or isinstance(value, bool):
        raise _expected("a float", value)
    if math.isfinite(value):
        return float(value)
    return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"


def text(value: Any) -> str:
    if not isinstance(value, str):
        raise _expected("a str", value)
    if not value.isascii():
        try:
            value.encode()
        except UnicodeEncodeError:
            raise Mismatch("the str has an unpaired surrogate") from None
    return value


def _bytes(value: Any) -> str:
    if not isinstance(value, (bytes, bytearray)):
        raise _expected("bytes", value)
    return base64.b64encode(value).decode()


@functools.cache
def _warn_of_tuples() -> None:
    log.warning("a tuple in a value without a type comes back as a list; to keep it, give it a "
                "type hint such as tuple[int, str]")


def _untyped_integer(value: int) -> int | float:
    """A node stores one beyond 64 bits as a double, and would round a worker's silently."""
    if -0x8000_0000_0000_0000 <= value <= 0xFFFF_FFFF_FFFF_FFFF:
        return value
    if abs(value) > sys.float_info.max or float(value) != value:
        raise Mismatch("the int does not fit in 64 bits, and a float would round it; use a str")
    return float(value)


def _json(value: Any) -> Any:
    if value is None:
        return value
    if isinstance(value, int):
        return _untyped_integer(value)
    if isinstance(value, str):
        return text(value)
    if isinstance(value, float) and math.isfinite(value):
        return value
    if isinstance(value, (list, tuple)):
        if isinstance(value, tuple):
            _warn_of_tuples()
        return each_element(_json, value)
    if isinstance(value, dict):
        return each_member(_json, value)
    raise _expected("a JSON value, or a type hint for it", value)


def _copy(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _copy(each) for name, each in value.items()}
    return [_copy(each) for each in value] if isinstance(value, list) else value


def each_element(convert: Callable[[Any], Any], values: Iterable[Any]) -> list[Any]:
    done: list[Any] = []
    try:
        for value in values:
            done.append(convert(value))
    except Mismatch as error:
        raise error.inside(len(done)) from None
    return done


def each_member(convert: Callable[[Any], Any], values: Any) -> dict[str, Any]:
    if not isinstance(values, dict):
        raise _expected("a dict", values)
    done = {}
    for key, value in values.items():
        try:
            done[text(key)] = convert(value)
        except Mismatch as error:
            raise error.inside(ascii(key)) from None
    return done


def _validating(validate: Callable[[Any], Any]) -> Callable[[Any], Any]:
    def checked(value: Any) -> Any:
        try:
            return validate(value)
        except pydantic.ValidationError as error:
            raise mismatch_of(error) from None
    return checked


def _as_text(kind: type) -> Codec:
    decode = _validating(pydantic.TypeAdapter(kind).validate_python)

    def encode(value: Any) -> str:
        if not isinstance(value, kind) or isinstance(value, datetime):  # A subclass of date.
            raise _expected(f"a {kind.__name__}", value)
        return str(decode(value))

    return Codec("string", encode, decode)


JSON = Codec("json", _json, _copy)
VOID = Codec("void", _instance(type(None), "None"), lambda _: None)
_SIMPLE: dict[Any, Codec] = {
    None: VOID,
    type(None): VOID,
    bool: Codec("bool", _instance(bool, "a bool"), same),
    int: Codec("int64", _integer, int),
    # Earlier releases wrote a number that is not finite as null, also into journals.
    float: Codec("double", _double, lambda value: math.nan if value is None else float(value)),
    str: Codec("string", text, same),
    bytes: Codec("bytes", _bytes, base64.b64decode),
    timedelta: Codec("duration_ms", milliseconds, lambda count: int(count) * _MILLISECOND),
    datetime: Codec("time_ms", time_ms, from_time_ms),
    Any: JSON,
    pydantic.JsonValue: JSON,
}


def _strict(usual: Codec) -> Codec:
    """Decodes only what `usual` would write, so that 19.99 does not become the int 19."""
    def decode(encoded: Any) -> Any:
        value = usual.decode(encoded)
        if usual.encode(value) != encoded or isinstance(value, bool) != isinstance(encoded, bool):
            raise Mismatch(f"{encoded!r:.60} would be read as {value!r:.60}")
        return value

    return usual._replace(decode=decode)


def _warning_once(usual: Codec, kind: str, place: str) -> Codec:
    """For a time or a duration, whose usual form is milliseconds."""
    has_warned = False

    def encode(value: Any) -> Any:
        nonlocal has_warned
        encoded = usual.encode(value)
        is_lossy = (value.microsecond % 1000 or value.utcoffset() if isinstance(value, datetime)
                    else value.microseconds % 1000)
        if is_lossy and not has_warned:
            has_warned = True
            log.warning("%s%s is stored as milliseconds, without a zone; to keep all of it, declare"
                        " it as Annotated[%s, troupe.Exact]", place and f"{place}: ", value, kind)
        return encoded

    return usual._replace(encode=encode)


def _whole_time(usual: Codec, kind: type) -> Codec:
    """For a step's result, which is ISO 8601 and loses nothing. Journals also have numbers."""
    form = ExactForm(kind)
    check = _instance(kind, f"a {kind.__name__}")
    return Codec(usual.type, lambda value: form.dump(check(value)),
                 lambda given: form.load(given) if isinstance(given, str) else usual.decode(given))


def _exact(hint: Any, verifies: bool, is_message: bool = False,
           keeps_order: bool = False) -> Codec:
    form = ExactForm(hint)

    def encode(value: Any) -> Any:
        encoded = _json(form.dump(value, keeps_order))
        if verifies:
            form.verify(value, encoded)
        return encoded

    return Codec("json", encode, form.load_all if is_message else form.load, form.json_schema)


def _choice(by_name: dict[str, Any]) -> Codec:
    names = {value: check_name(name) for name, value in by_name.items()}

    def encode(value: Any) -> str:
        try:
            return names[value]
        except (KeyError, TypeError):
            raise _expected(f"one of {list(names)}", value) from None

    return Codec({"enum": list(by_name)}, encode, by_name.__getitem__)


def _sequence(kind: type, element: Codec) -> Codec:
    is_set = kind in (set, frozenset)
    made = SortedSet if kind is set else SortedFrozenSet if kind is frozenset else kind

    def encode(values: Any) -> list[Any]:
        if not isinstance(values, (list, tuple, set, frozenset)):
            raise _expected(f"a {kind.__name__}", values)
        encoded = each_element(element.encode, values)
        return sorted(encoded, key=repr) if is_set else encoded

    def decode(values: Any) -> Any:
        if not isinstance(values, list):
            raise _expected("a list", values)
        return made(each_element(element.decode, values))

    return Codec({"list": element.type}, encode, decode, element.json_schema)


def _optional(element: Codec) -> Codec:
    if element is JSON:
        return JSON
    return Codec("json" if element.type == "json" else {"optional": element.type},
                 lambda value: None if value is None else element.encode(value),
                 lambda value: None if value is None else element.decode(value),
                 or_null(element.json_schema) if element.type == "json" else element.json_schema)


def or_null(json_schema: Any) -> Any:
    return json_schema and {"anyOf": [json_schema, {"type": "null"}],
                            "$defs": json_schema.get("$defs", {})}


def hints_of(declared: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(declared, include_extras=True)
    except NameError as error:
        raise DefinitionError(f"{error}; define the types of hints at module level") from None


def return_hint(function: Any) -> Any:
    """Leaves the hints of its parameters alone, whose types may exist only for type checkers."""
    hints = (annotationlib.get_annotations(function, format=annotationlib.Format.FORWARDREF)
             if callable(function) else {})
    hint = hints.get("return", Any)
    if hint is None or hint is Any or isinstance(hint, type) and not get_args(hint):
        return hint
    namespace = getattr(inspect.unwrap(function), "__globals__", {})
    parameters = {each.__name__: each for each in getattr(function, "__type_params__", ())}
    try:
        resolved = typing.get_type_hints(types.SimpleNamespace(__annotations__={"return": hint}),
                                         namespace, parameters, include_extras=True)
        return resolved["return"]
    except NameError as error:
        raise DefinitionError(f"{error}; define the types of hints at module level") from None


def untyped_signature(function: Any, follow_wrapped: bool = True) -> inspect.Signature:
    """Does not fail on a hint whose type exists only for type checkers."""
    return inspect.signature(function, follow_wrapped=follow_wrapped,
                             annotation_format=annotationlib.Format.FORWARDREF)


def is_struct(hint: Any) -> bool:
    return get_origin(hint) is None and isinstance(hint, type) and (
        dataclasses.is_dataclass(hint) or issubclass(hint, pydantic.BaseModel))


def struct_name(cls: type) -> str:
    """A generic model has a name such as "Page[int]"."""
    return re.sub(r"\W+", "_", cls.__name__.rstrip("]"))


def _marked(hint: Any, metadata: list[Any]) -> Any:
    for mark in (Retired, Exact):
        if mark in metadata:
            hint = Annotated[hint, mark]
    return hint


def _check_nothing_is_lost(cls: type, value: Any) -> None:
    if type(value) is not cls and is_struct(type(value)):
        if lost := names_of_fields(type(value)) - names_of_fields(cls):
            raise Mismatch(f"{LOST}, because a {cls.__name__} has no such field; use the "
                           f"type hint {type(value).__name__} | {cls.__name__}", min(lost))
    if extra := getattr(value, "__pydantic_extra__", None):
        raise Mismatch(f"{LOST}, because it is an extra field; use the type hint "
                       f"Annotated[{cls.__name__}, troupe.Exact]", min(extra))


def fields_of(cls: type) -> list[Field]:
    """Of a Pydantic model, a dataclass, or a plain class with annotations."""
    if issubclass(cls, pydantic.BaseModel):
        if not cls.__pydantic_complete__:
            cls.model_rebuild()
        # The model checks its own constraints.
        return [Field(name, _marked(info.annotation, info.metadata),
                      REQUIRED if info.is_required() else info.default, info.default_factory)
                for name, info in cls.model_fields.items()]
    hints = hints_of(cls)
    if dataclasses.is_dataclass(cls):
        missing = dataclasses.MISSING
        for each in dataclasses.fields(cls):
            if not each.init and each.default is missing and each.default_factory is missing:
                raise DefinitionError(f"{each.name}: a field with init=False is not stored; give "
                                      "it a default, or make it a property")
        return [Field(each.name, hints[each.name],
                      REQUIRED if each.default is missing else each.default,
                      None if each.default_factory is missing else each.default_factory)
                for each in dataclasses.fields(cls) if each.init]
    return [Field(name, hint, getattr(cls, name, REQUIRED)) for name, hint in hints.items()
            if not name.startswith("_") and ClassVar not in (hint, get_origin(hint))]


def _restore_model(cls: type[pydantic.BaseModel], values: dict[str, Any]) -> Any:
    made = cls.model_construct(**values)
    made.__dict__.update(values)  # `model_post_init` has run.
    if len(values) < len(cls.__pydantic_fields__):
        if missing := cls.__pydantic_fields__.keys() - made.__dict__.keys():
            raise Mismatch("is missing", min(missing))
    return made


def _restore_dataclass(cls: Any, values: dict[str, Any]) -> Any:
    """Without `__init__`, as `pickle` does."""
    made = cls.__new__(cls)
    for field in dataclasses.fields(cls):
        if field.name in values:
            value = values[field.name]
        elif field.default_factory is not dataclasses.MISSING:
            value = field.default_factory()
        elif field.default is not dataclasses.MISSING:
            value = field.default
        else:
            raise Mismatch("is missing", field.name)
        object.__setattr__(made, field.name, value)  # It may be frozen.
    return made


def constructor_of(cls: type, validates: bool) -> Callable[[dict[str, Any]], Any]:
    if issubclass(cls, pydantic.BaseModel):
        model = cls
        if validates:
            return _validating(lambda values: model.model_validate(values, by_name=True))
        return functools.partial(_restore_model, model)
    if dataclasses.is_dataclass(cls):
        if validates:
            return lambda values: cls(**values)
        return functools.partial(_restore_dataclass, cls)

    def construct(values: dict[str, Any]) -> Any:
        made = cls()
        made.__dict__.update(values)
        return made

    return construct


def _needs_arguments(function: Callable[..., Any]) -> bool:
    return any(each.default is each.empty and each.kind <= each.POSITIONAL_OR_KEYWORD
               for each in untyped_signature(function).parameters.values())


class Record:
    """Named fields: an actor's state, a handler's parameters or a struct."""

    def __init__(self) -> None:
        self.schema: dict[str, Any] = {}
        self.json_schemas: dict[str, Any] = {}
        self._defaults: dict[str, Any] = {}
        # Generated fields that earlier releases took for constant, and left out of journals.
        self.earlier_fields: set[str] = set()
        self._generated: list[tuple[str, Callable[[], Any]]] = []
        self._encoders: list[tuple[str, Callable[[Any], Any]]] = []
        self._decoders: list[tuple[str, Callable[[Any], Any]]] = []

    def define(self, known: "Types", fields: Iterable[Field]) -> "Record":
        for field in sorted(fields, key=lambda each: each.name):
            try:
                self._add(field, known)
            except (DefinitionError, Mismatch) as error:
                raise DefinitionError(f"{field.name}: {error}") from None
        return self

    def _add(self, field: Field, known: "Types") -> None:
        codec = known.codec(field.hint, field.name)
        if codec is VOID:
            raise DefinitionError("only a result can have the type None")
        described = self.schema[check_name(field.name)] = {"type": codec.type}
        if field.factory:
            if inspect.isfunction(field.factory) and _needs_arguments(field.factory):
                raise DefinitionError("a default cannot depend on other fields")
            repeats = not known.is_registered or (
                codec.type != "time_ms" and repeats_its_value(field.factory, codec.encode))
            if repeats:
                described["default"] = codec.encode(field.factory())
            if known.is_registered and (
                    not repeats or known.unfreezes(field.hint, field.factory, codec)):
                if repeats:
                    self.earlier_fields.add(field.name)
                codec, described = known.generated(field.hint)
                self.schema[field.name] = described
                self._generated.append((field.name, field.factory))
        elif field.default is REQUIRED:
            described["required"] = True
        elif field.default is not ZERO:
            described["default"] = codec.encode(field.default)
        if get_origin(field.hint) is Annotated and Retired in get_args(field.hint):
            if "required" in described:
                raise DefinitionError("a retired field needs a default")
            described["retired"] = known.has_retired = True
            if known.reads_retired:
                self._defaults[field.name] = (described["default"] if "default" in described
                                              else known.zero(codec.type))
                self._decoders.append((field.name, codec.decode))
        else:
            self._encoders.append((field.name, codec.encode))
            self._decoders.append((field.name, codec.decode))
            if "default" in described:
                self._defaults[field.name] = described["default"]
            if codec.json_schema:
                self.json_schemas[field.name] = codec.json_schema

    def encode(self, values: dict[str, Any]) -> dict[str, Any]:
        return _convert(self._encoders, values)

    def encode_attributes(self, source: Any) -> dict[str, Any]:
        done = {}
        for name, encode in self._encoders:
            try:
                done[name] = encode(getattr(source, name))
            except Mismatch as error:
                raise error.inside(name) from None
        return done

    def decode(self, values: dict[str, Any]) -> dict[str, Any]:
        done = _convert(self._decoders, values)
        for name, factory in self._generated:
            if done.get(name, _UNGENERATED) is _UNGENERATED:
                if is_replaying.get() and not (
                        name in self.earlier_fields and may_be_earlier.get()):
                    raise Mismatch("was not recorded, and its default is not constant", name)
                done[name] = factory()
        return done

    def with_defaults(self, encoded: dict[str, Any]) -> dict[str, Any]:
        return self._defaults | encoded

    def upgrade(self, encoded: dict[str, Any]) -> dict[str, Any]:
        """As this version encodes it. The version that did may have had other fields."""
        return self.encode(self.decode(self.with_defaults(encoded)))


def _convert(fields: list[tuple[str, Callable[[Any], Any]]],
             values: dict[str, Any]) -> dict[str, Any]:
    done = {}
    for name, convert in fields:
        if name in values:
            try:
                done[name] = convert(values[name])
            except Mismatch as error:
                raise error.inside(name) from None
    return done


class Types:
    """Compiles hints, and collects the structs that they refer to. Thread-safe."""

    def __init__(self, validates: bool = False, *, is_one_way: bool = False,
                 is_registered: bool = True, has_exact_forms: bool = True,
                 mark_unset: _unset.Marker = _unset.omit_defaults,
                 is_message: bool = False, is_strict: bool = False, narrows: bool = False,
                 reads_retired: bool = False,
                 sender: Literal["python", "any"] | None = None) -> None:
        """`is_one_way`: the encoded values need not come back equal, and have all their fields.
        `is_registered`: the types are part of an app's schema, with their constant defaults.
        `is_strict`: decoding fails where it would drop a field or change a value.
        `narrows`: encoding keeps only what the hint's usual form holds, such as a base's fields.
        `reads_retired`: decoding keeps retired fields.
        `sender`: of the messages that it decodes; see the module `validators`."""
        self.is_registered = is_registered
        self.reads_retired = reads_retired
        self.has_retired = False
        self._structs: dict[type, Record] = {}
        self._codecs: dict[type, Codec] = {}
        self._validates = self._checks_marks = validates
        self._sender = sender
        self._is_one_way = is_one_way
        self._has_exact_forms = has_exact_forms
        self._mark_unset = mark_unset
        self._is_strict = is_strict
        self._narrows = narrows
        # A step's result is stored as the worker's own text, and compared with nothing.
        self._exact = functools.partial(_exact, verifies=not is_one_way,
                                        is_message=is_message or is_strict,
                                        keeps_order=not is_registered and not is_one_way)

    @lazy
    def validating(self) -> "Types":
        """Its decoders also run constraints, validators and `__post_init__`."""
        return Types(validates=True)

    @lazy
    def receiving(self) -> "Types":
        """Like `validating`, for a client's message. An exact form rejects the fields that it
        would ignore."""
        return Types(validates=True, is_message=True, sender="any")

    @lazy
    def receiving_from_app(self) -> "Types":
        """The same for a message that an actor or run has sent, which its class cannot change."""
        return Types(validates=True, is_message=True, sender="python")

    @lazy
    def receiving_signals(self) -> "Types":
        """A signal's exact form may have the fields of a later version."""
        return Types(validates=True, sender="any")

    @lazy
    def signals(self) -> "Types":
        """A signal's class is no struct of the schema, and using it must not make it one."""
        return Types()

    @lazy
    def _narrowing(self) -> "Types":
        return Types(narrows=True)

    def result(self, hint: Any) -> Codec:
        """A result or event may be of a subclass of its hint, which then hides the other fields."""
        codec = self.codec(hint)
        return self._narrowing.codec(hint) if isinstance(codec.type, dict) else codec

    @lazy
    def comparing(self) -> "Types":
        """Its encoders give equal JSON for equal values, whichever fields were set."""
        return Types(is_one_way=True)

    @property
    def structs(self) -> dict[type, Record]:
        """A copy, because another thread may add one."""
        return self._structs.copy()

    def unfreezes(self, hint: Any, factory: Callable[[], Any], usual: Codec) -> bool:
        """Whether a default is generated although it repeats its value. An earlier release may have
        registered the field in its usual form, so the exact form must be the same JSON."""
        if not (self._has_exact_forms and reads_changing_source(factory)):
            return False
        value = factory()
        with contextlib.suppress(DefinitionError, Mismatch):
            return bool(usual.type == "json"
                        or ExactForm(hint).dump(value) == encode_untyped(value))
        return False

    def generated(self, hint: Any) -> tuple[Codec, dict[str, Any]]:
        """The codec and the description of a field whose default is not constant."""
        if not self._has_exact_forms:
            raise DefinitionError("a default that is not constant needs an exact form")
        exact = self._exact(hint)
        described = {"type": exact.type}
        with contextlib.suppress(Mismatch):
            if exact.decode(None) is None:
                described["default"] = _UNGENERATED

        def decode(encoded: Any) -> Any:
            return _UNGENERATED if encoded == described.get("default") else exact.decode(encoded)

        return exact._replace(decode=decode), described

    def codec(self, hint: Any, place: str = "") -> Codec:
        """The cluster's own type if there is one, and otherwise an exact form. `place` is the name
        of the field, for warnings."""
        if hasattr(get_origin(hint) or hint, "_is_table"):
            raise DefinitionError("a table can only be an attribute of an actor, and takes no mark")
        try:
            return self._typed(hint, place)
        except DefinitionError:
            if not self._has_exact_forms:
                raise
            return self._exact(hint)

    def _typed(self, hint: Any, place: str) -> Codec:
        origin, arguments = get_origin(hint), get_args(hint)
        if origin is Annotated:
            return self._annotated(arguments[0], arguments[1:], place)
        if origin is typing.Union:
            others = [each for each in arguments if each not in (None, type(None))]
            if len(others) == 1:
                return _optional(self.codec(others[0], place))
        elif origin is Literal:
            return _choice({each: each for each in arguments})
        elif arguments and (origin in (list, set, frozenset)
                            or origin is tuple and arguments[1:] == (...,)):
            return _sequence(origin, self.codec(arguments[0], place))
        elif origin is dict and arguments[:1] == (str,):
            element = self.codec(arguments[1], place)
            return Codec({"map": element.type}, lambda value: each_member(element.encode, value),
                         lambda value: each_member(element.decode, value), element.json_schema)
        elif origin is None:
            if codec := self._named(hint, place):
                return codec
        raise DefinitionError("the cluster has no such type")

    def zeros(self, record: Record) -> dict[str, Any]:
        """The encoded fields as the server supplies them if none was ever set."""
        return record.with_defaults({name: self.zero(field["type"]) for name, field
                                     in record.schema.items() if "default" not in field})

    def zero(self, described: Any) -> Any:
        match described:
            case {"struct": name}:
                return self.zeros(next(record for cls, record in self.structs.items()
                                       if struct_name(cls) == name))
            case {"enum": names}:
                return names[0]
            case {"list": _}:
                return []
            case {"map": _}:
                return {}
            case {"optional": _} | "json":
                return None
        return {"bool": False, "string": "", "bytes": ""}.get(described, 0)

    def _named(self, hint: Any, place: str) -> Codec | None:
        if hint in _SIMPLE:
            codec = _SIMPLE[hint]
            if hint in (datetime, timedelta) and not self._is_one_way:
                codec = _warning_once(codec, hint.__name__, place)
            if self._is_strict and codec not in (JSON, VOID):
                codec = _strict(codec)
            if hint in (datetime, timedelta) and not (self.is_registered or self._is_one_way):
                codec = _whole_time(codec, hint)
            return codec
        if hint in (UUID, Decimal, date):
            return _as_text(hint)
        if isinstance(hint, typing.NewType):
            return self.codec(hint.__supertype__, place)
        if isinstance(hint, enum.EnumMeta):
            members: list[enum.Enum] = list(hint)
            has_texts = all(isinstance(each.value, str) for each in members)
            return _choice({each.value if has_texts else each.name: each for each in members})
        if not is_struct(hint):
            return None
        if self._has_exact_forms and getattr(hint, "model_config", {}).get("extra") == "allow":
            # A struct cannot hold extra fields. Only the models that earlier releases accepted
            # are structs, because a stored schema cannot change.
            Types(is_one_way=True, is_registered=self.is_registered,
                  has_exact_forms=False).struct(hint)
        return self.struct(hint, is_nested=True)

    def _annotated(self, hint: Any, marks: tuple[Any, ...], place: str) -> Codec:
        """A Codec among the marks replaces the usual one. Other marks are constraints."""
        for mark in marks:
            if isinstance(mark, Codec):
                return mark
        plain = self._exact(hint) if Exact in marks else self.codec(hint, place)
        constraints = [mark for mark in marks if mark not in (Retired, Exact)]
        if not (constraints and self._checks_marks):
            return plain
        parts = (hint, *constraints)
        constrained: Any = Annotated[parts]
        check = _validating(pydantic.TypeAdapter(constrained).validate_python)

        def decode(encoded: Any) -> Any:
            value = plain.decode(encoded)
            if self._sender:
                validators.check_nested(value)
            return check(value)

        return plain._replace(decode=decode)

    def struct(self, cls: type, is_nested: bool = False) -> Codec:
        if cls in self._codecs:
            return self._codecs[cls]
        record, construct = Record(), constructor_of(cls, self._validates)
        if self._sender == "python":
            construct = validators.as_sent(construct, constructor_of(cls, False))
        elif self._sender:
            construct = validators.of_json(cls, construct)
        check = _instance(cls, f"a {cls.__name__}")
        is_open = getattr(cls, "model_config", {}).get("extra") == "allow"
        is_model = issubclass(cls, pydantic.BaseModel)
        unstored = Unstored(cls, names_of_fields(cls))

        def encode(value: Any) -> dict[str, Any]:
            if (is_open if type(value) is cls else not self._narrows) and not self._is_one_way:
                _check_nothing_is_lost(cls, check(value))
            encoded = record.encode_attributes(check(value))
            if not self._is_one_way and (type(value) is cls or not self._narrows):
                unstored.check(value, lambda: decode(encoded))
            if is_model and not self._is_one_way:
                if unset := encoded.keys() - value.__pydantic_fields_set__:
                    self._mark_unset(encoded, unset, record.schema)
            if validators.is_sending.get() and validators.has_any(cls):
                validators.check_unchanged(cls, encoded, lambda: receive(encoded))
            return encoded

        def receive(encoded: dict[str, Any]) -> dict[str, Any]:
            """The fields that a worker's validators would replace, encoded again."""
            whole = record.with_defaults(encoded)
            made = constructor_of(cls, True)(record.decode(whole))
            return record.encode({name: getattr(made, name) for name, each
                                  in record.decode(whole).items()
                                  if not is_same(getattr(made, name), each)})

        def decode(encoded: dict[str, Any]) -> Any:
            if self._is_strict and (lost := encoded.keys() - {*record.schema, _unset.LISTED}):
                raise Mismatch(f"is no longer a field of {cls.__name__}", min(lost))
            whole = record.with_defaults(encoded) if self.is_registered else encoded
            value = construct(record.decode(whole))
            if is_model and (len(whole) > len(encoded) or _unset.LISTED in encoded):
                value.__pydantic_fields_set__.difference_update(
                    whole.keys() - encoded.keys(), encoded.get(_unset.LISTED, ()))
            return value

        # The fields may refer to this codec, which would drop values until it has them all. So it
        # and the structs of its fields stay in a draft, which no other thread sees and a failure
        # discards. Codecs are read first and written last, so that each has its struct.
        codec = Codec({"struct": struct_name(cls)}, encode, decode)
        draft = copy.copy(self)
        draft._codecs, draft._structs = self._codecs | {cls: codec}, self.structs
        if self._sender:  # Pydantic runs the validators in the hints of its own classes.
            draft._checks_marks = not hasattr(cls, "__pydantic_validator__")
        try:
            draft._structs[cls] = record.define(draft, fields_of(cls))
        except DefinitionError as error:
            raise misdeclared(cls, error) from None
        if any(field.get("default") is _UNGENERATED and name not in record.earlier_fields
               for name, field in record.schema.items()):
            if is_nested:  # Earlier releases have stored the whole class in the exact form.
                raise DefinitionError("a default that is not constant needs an exact form")
            return codec
        if draft.has_retired:
            self.has_retired = True
        self._structs.update(draft._structs)
        self._codecs.update(draft._codecs)
        return codec


@functools.lru_cache(maxsize=1024)
def codec_of(hint: Any, is_strict: bool = False) -> Codec:
    """For a step's result, which is no part of an app's schema."""
    return Types(is_registered=False, mark_unset=_unset.list_names, is_strict=is_strict).codec(hint)


@functools.lru_cache(maxsize=1024)
def _codec_of_class(cls: type, is_sent: bool = False) -> Codec:
    return Types(is_one_way=not is_sent, is_registered=is_sent,
                 mark_unset=_unset.omit_nulls).codec(cls)


def encode_untyped(value: Any, is_sent: bool = False) -> Any:
    """Encodes a value that has no hint by its type at run time. Unless it `is_sent` to a handler,
    it is only compared, as a step's arguments are."""
    if type(value) in (str, int):
        return _json(value)
    if isinstance(value, (list, tuple)):
        return [encode_untyped(each, is_sent) for each in value]
    if isinstance(value, (set, frozenset)):
        return sorted((encode_untyped(each, is_sent) for each in value), key=repr)
    if isinstance(value, dict):
        return {str(key): encode_untyped(each, is_sent) for key, each in value.items()}
    return _codec_of_class(value.__class__, is_sent).encode(value)
