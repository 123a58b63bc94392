"""Prints the public names of the package `sekali`, and how each is called, as JSON."""

import inspect
import json
import re
import sys
from annotationlib import Format
from collections.abc import Iterator
from inspect import Parameter
from typing import Any

import sekali

PROTOCOLS = ("__init__", "__enter__", "__exit__", "__aenter__", "__aexit__")
BY_POSITION = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
BY_NAME = (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)


def is_ours(module: str) -> bool:
    return module.split(".")[0] == "sekali"


def options_of(parameter: Parameter) -> list[str]:
    """The keys of `**options: Unpack[SomeTypedDict]`."""
    if not (found := re.fullmatch(r"Unpack\[(\w+)\]", str(parameter.annotation))):
        return []
    modules = [module for name, module in sys.modules.items() if is_ours(name)]
    options = next(getattr(each, found[1]) for each in modules if hasattr(each, found[1]))
    return list(options.__annotations__)


def call_of(function: Any) -> dict[str, Any]:
    signature = inspect.signature(function, annotation_format=Format.STRING)
    parameters = [p for p in signature.parameters.values() if p.name != "self"]
    plain = [p for p in parameters if p.kind in BY_POSITION + BY_NAME]
    named = [p.name for p in plain if p.kind in BY_NAME]
    return {
        "awaited": inspect.iscoroutinefunction(function),
        "positional": [p.name for p in plain if p.kind in BY_POSITION],
        "named": sorted(named + [option for p in parameters for option in options_of(p)]),
        "required": [p.name for p in plain if p.default is Parameter.empty],
    }


def members_of(kind: type) -> Iterator[tuple[str, dict[str, Any]]]:
    """Those of Python's own base classes are left out, because they vary with its version."""
    ours = [each for each in kind.__mro__ if is_ours(each.__module__)]
    names = {name for each in ours for name in vars(each)}
    names.update(*(re.findall(r"\bself\.(\w+)", inspect.getsource(each)) for each in ours))
    for name in sorted(names):
        if name in PROTOCOLS or not name.startswith("_"):
            member = getattr(kind, name, None)
            is_written = inspect.isfunction(member) or inspect.ismethod(member)
            yield name, call_of(member) if is_written else {}


def public_names() -> Iterator[tuple[str, dict[str, Any]]]:
    for name, value in sorted(vars(sekali).items()):
        if name.startswith("_"):
            continue
        if inspect.isclass(value):
            bases = [each.__name__ for each in value.__mro__[1:-1]]
            yield name, {"bases": [base for base in bases if not base.startswith("_")]}
            yield from ((f"{name}.{member}", facts) for member, facts in members_of(value))
        else:
            yield name, call_of(value) if inspect.isfunction(value) else {}


print(json.dumps(dict(public_names())))
