"""Converts between a payload and its class, which is a dataclass or a model of pydantic 2.

As in pydantic, unknown fields are ignored, so an older worker can read a newer payload.
"""

import dataclasses
import sys
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from functools import lru_cache
from types import NoneType, UnionType
from typing import Any, Literal, Union, cast, get_args, get_origin, get_type_hints
from uuid import UUID

from ._errors import InvalidRequest
from ._failures import first_issue
from ._wire import decode, encode

# Takes a value of JSON and its path.
Load = Callable[[Any, str], Any]

# Most values have exactly one of these types, and need no search for a model.
_SCALARS = frozenset({str, int, float, bool, NoneType})
_FROM_TEXT: dict[type, Callable[[str], object]] = {
    datetime: datetime.fromisoformat,
    date: date.fromisoformat,
    UUID: UUID,
    Decimal: Decimal,
}


class PayloadError(ValueError):
    """A payload does not fit the class of its topic."""

    position: int | None = None
    """Of the stored event. A follower skips it by resuming after this."""

    def __init__(self, field: str, fault: str) -> None:
        super().__init__(field, fault)
        self.field = field
        self.fault = fault

    def __str__(self) -> str:
        return f"{self.field}: {self.fault}"


def checked_json(value: object, load: Load, omit_unset: bool = False, path: str = "payload") -> Any:
    """The value as it is stored. Raises InvalidRequest unless a worker would get it back."""
    try:
        stored = decode(encode({"payload": dump(value, omit_unset)}))["payload"]
        _need_same(value, load(stored, path), path)
    except PayloadError as error:
        raise InvalidRequest("invalid_event", str(error), {"field": error.field}) from None
    return stored


def without_models(value: Any, path: str = "payload") -> Any:
    """Replaces each model with what a topic of its class would store."""
    if type(value) in _SCALARS:
        return value
    if _fields_of(value) is not None:
        return checked_json(value, _own_loader(type(value)), path=path)
    if isinstance(value, dict):
        return {key: without_models(inner, f"{path}.{key}") for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return [without_models(inner, f"{path}.{place}") for place, inner in enumerate(value)]
    return dump(value)


def dump(value: Any, omit_unset: bool = False) -> Any:
    """Leaves to the encoder what it knows, or refuses."""
    if type(value) in _SCALARS:
        return value
    if serializer := getattr(value, "__pydantic_serializer__", None):
        left_out = _unset_in(value) if omit_unset else None
        options = {"by_alias": True, "round_trip": True, "warnings": False}
        try:
            return serializer.to_python(value, mode="json", exclude=left_out or None, **options)
        except ValueError as error:
            raise PayloadError("payload", f"has no form in JSON: {error}") from error
    if dataclasses.is_dataclass(value):
        unset = _unset_fields(value) if omit_unset else ()
        names = [each.name for each in dataclasses.fields(value) if each.name not in unset]
        return {name: dump(getattr(value, name), omit_unset) for name in names}
    if isinstance(value, dict):
        return {key: dump(inner, omit_unset) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return [dump(inner, omit_unset) for inner in value]
    return value.value if isinstance(value, Enum) else value


def _unset_fields(model: Any) -> list[str]:
    """Those that are None by default and now. Without them, the model still loads as it was.

    The `exclude_unset` of pydantic would keep an explicit None, and drop a default such as the
    tag of a union, which a reader in another language needs.
    """
    kind = type(model)
    fields = getattr(kind, "model_fields", None) or getattr(kind, "__pydantic_fields__", None)
    fields = fields or getattr(kind, "__dataclass_fields__", {})
    return [name for name, each in fields.items() if each.default is None is getattr(model, name)]


def _unset_in(value: Any) -> dict[Any, Any]:
    """The unset fields at any depth, in the form of pydantic's `exclude`."""
    unset: dict[Any, Any] = {}
    inner: Iterable[tuple[Any, Any]] = ()
    if getattr(value, "__pydantic_root_model__", False):
        return _unset_in(value.root)
    if (names := _fields_of(value)) is not None:
        unset = dict.fromkeys(_unset_fields(value), True)
        inner = ((name, getattr(value, name)) for name in names)
    elif isinstance(value, dict | list | tuple):
        inner = value.items() if isinstance(value, dict) else enumerate(value)
    return unset | {step: found for step, each in inner if (found := _unset_in(each))}


def _need_same(sent: Any, loaded: Any, path: str) -> None:
    """Refuses what JSON changes in silence, such as a masked secret or a one-way alias."""
    if type(sent) in _SCALARS and sent == loaded:
        return
    if _fields_of(sent) is not None and (names := _fields_of(loaded)) is not None:
        generic = getattr(loaded, "__pydantic_generic_metadata__", {}).get("origin")
        kind = type(loaded).__name__
        if not isinstance(sent, generic or type(loaded)):
            raise PayloadError(path, f"would arrive as {kind}; tell them apart by a Literal field")
        if lost := [name for name in _fields_of(sent) or () if name not in names]:
            raise PayloadError(f"{path}.{lost[0]}", f"would not arrive, because {kind} lacks it")
        for name in names:
            _need_same(getattr(sent, name), getattr(loaded, name), f"{path}.{name}")
    elif isinstance(sent, dict) and isinstance(loaded, dict) and len(sent) == len(loaded):
        for key in sent.keys() & loaded.keys():
            _need_same(sent[key], loaded[key], f"{path}.{key}")
    elif (
        isinstance(sent, list | tuple)
        and isinstance(loaded, list | tuple)
        and len(sent) == len(loaded)
    ):
        for place, each in enumerate(sent):
            _need_same(each, loaded[place], f"{path}.{place}")
    elif isinstance(loaded, datetime):
        return  # Serializers round it, and in the hour of a clock change, equal times differ.
    elif type(loaded) in (type(sent), NoneType) and sent != loaded:
        raise PayloadError(path, "would arrive with another value; check its alias and serializer")


def _fields_of(value: Any) -> list[str] | None:
    """Those that travel. None unless the value is a model."""
    return _fields_of_class(cast(Hashable, type(value)))


@lru_cache
def _fields_of_class(kind: Any) -> list[str] | None:
    if dataclasses.is_dataclass(kind):
        return [each.name for each in dataclasses.fields(kind) if each.init]
    if _is_pydantic(kind):
        return [name for name, each in kind.model_fields.items() if not each.exclude]
    return None


def loader_of(model: type) -> Load:
    """Raises TypeError for a field whose type cannot be checked."""
    if not (isinstance(model, type) and (_is_pydantic(model) or dataclasses.is_dataclass(model))):
        raise TypeError(f"a topic needs a dataclass or a model of pydantic 2, not {model!r}")
    return _loader(model, {})


_own_loader: Callable[[type], Load] = lru_cache(loader_of)


def _loader(kind: Any, classes: dict[type, Load]) -> Load:
    origin = get_origin(kind) or kind
    if kind in (Any, object):
        return lambda value, _: value
    if hasattr(kind, "__supertype__"):  # a NewType
        return _loader(kind.__supertype__, classes)
    if _is_pydantic(kind):
        return _of_pydantic(kind)
    if isinstance(kind, type) and dataclasses.is_dataclass(kind):
        return classes.get(kind) or _of_dataclass(kind, classes)
    if origin is Literal:
        return _one_of(get_args(kind))
    if isinstance(origin, type) and issubclass(origin, Enum):
        return _one_of(tuple(origin))
    if kind in _FROM_TEXT:
        return _of_text(kind)
    if kind in (str, int, float, bool, NoneType):
        return lambda value, path: _need(kind, value, path)
    arguments = get_args(kind) or (Any, ...)
    inner = [_loader(each, classes) for each in arguments if each is not ...]
    if origin in (Union, UnionType):
        return _any_of(inner)
    if origin in (list, Sequence, tuple):
        return _of_list(origin, inner, is_fixed=origin is tuple and ... not in arguments)
    if origin in (dict, Mapping) and arguments[0] in (str, Any):
        return lambda value, path: {
            key: inner[-1](each, f"{path}.{key}") for key, each in _need(dict, value, path).items()
        }
    raise TypeError(f"a dataclass cannot have {kind!r} in a payload; use a model of pydantic")


def _is_pydantic(kind: object) -> bool:
    return hasattr(kind, "__pydantic_validator__")


def _of_pydantic(kind: type) -> Load:
    pydantic = sys.modules["pydantic"]
    adapter = pydantic.TypeAdapter(kind)

    def load(value: object, path: str) -> object:
        try:
            return adapter.validate_json(encode(value))
        except pydantic.ValidationError as error:
            steps, fault = first_issue(error)
            raise PayloadError(".".join([path, *steps]), fault) from None

    return load


def _of_dataclass(kind: type, classes: dict[type, Load]) -> Load:
    def load(value: Any, path: str) -> object:
        _need(dict, value, path)
        given = {}
        for field, load_field in fields:
            if field.name in value:
                given[field.name] = load_field(value[field.name], f"{path}.{field.name}")
            elif field.default is field.default_factory is dataclasses.MISSING:
                raise PayloadError(f"{path}.{field.name}", "is missing")
        return kind(**given)

    classes[kind] = load  # A field may refer to its own class.
    hints = get_type_hints(kind)
    fields: list[tuple[Any, Load]] = [
        (each, _loader(hints[each.name], classes)) for each in dataclasses.fields(kind) if each.init
    ]
    return load


def _of_list(origin: type, inner: list[Load], is_fixed: bool) -> Load:
    def load(value: Any, path: str) -> object:
        if len(_need(list, value, path)) != len(inner) and is_fixed:
            raise PayloadError(path, f"must have {len(inner)} items")
        items = [inner[n if is_fixed else 0](each, f"{path}.{n}") for n, each in enumerate(value)]
        return tuple(items) if origin is tuple else items

    return load


def _of_text(kind: type) -> Load:
    def load(value: object, path: str) -> object:
        with suppress(ValueError, ArithmeticError):
            return _FROM_TEXT[kind](str(value))
        raise PayloadError(path, f"is no valid {kind.__name__}")

    return load


def _one_of(choices: tuple[object, ...]) -> Load:
    values = [dump(choice) for choice in choices]

    def load(value: object, path: str) -> object:
        if value not in values:
            raise PayloadError(path, f"must be one of {values}")
        return choices[values.index(value)]

    return load


def _any_of(choices: list[Load]) -> Load:
    def load(value: object, path: str) -> object:
        errors = []
        partial = []
        for choice in choices:
            try:
                loaded = choice(value, path)
            except PayloadError as error:
                errors.append(error)
                continue
            # Unknown fields are ignored, so a class with fewer fields fits, too.
            names = _fields_of(loaded)
            if names is None or not isinstance(value, dict) or value.keys() <= set(names):
                return loaded
            partial.append((len(value.keys() - names), loaded))
        if partial:
            return min(partial, key=lambda each: each[0])[1]
        raise max(errors, key=lambda error: len(error.field))

    return load


def _need(kind: type, value: Any, path: str) -> Any:
    if type(value) is kind or (kind is float and type(value) is int):
        return value
    raise PayloadError(path, f"must be {kind.__name__}, not {type(value).__name__}")
