"""As much of the wire format of Protocol Buffers as the calls of a mount need."""

import struct
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

Message = dict[str, Any]

_VARINT, _FIXED64, _SIZED, _FIXED32 = 0, 1, 2, 5
_WIRE_TYPES = {"uint": _VARINT, "sint": _VARINT, "double": _FIXED64, "bytes": _SIZED}


class Field(NamedTuple):
    number: int
    kind: "str | Schema"  # Booleans and enumerations are "uint", and strings are "bytes".
    is_repeated: bool = False


class Schema:
    def __init__(self, name: str, /, **fields: Field) -> None:
        self.name = name
        self.fields = fields
        self.names = {field.number: key for key, field in fields.items()}


def _wire_type(field: Field) -> int:
    return _SIZED if isinstance(field.kind, Schema) else _WIRE_TYPES[field.kind]


def _add_varint(out: bytearray, value: int) -> None:
    if not 0 <= value < 1 << 64:
        raise ValueError(f"{value} is negative or too large")
    while value > 0x7F:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)


def _add_field(out: bytearray, field: Field, value: Any) -> None:
    _add_varint(out, field.number << 3 | _wire_type(field))
    if field.kind == "uint":
        _add_varint(out, value)
    elif field.kind == "sint":
        _add_varint(out, value << 1 ^ value >> 63)
    elif field.kind == "double":
        out += struct.pack("<d", value)
    else:
        data = encode(field.kind, value) if isinstance(field.kind, Schema) else value
        _add_varint(out, len(data))
        out += data


def encode(schema: Schema, message: Mapping[str, Any]) -> bytes:
    """It leaves out the values that are None."""
    out = bytearray()
    for name, value in message.items():
        if value is not None:
            field = schema.fields[name]
            for each in value if field.is_repeated else (value,):
                _add_field(out, field, each)
    return bytes(out)


def _read_varint(data: bytes, place: int) -> tuple[int, int]:
    value = shift = 0
    while place < len(data) and shift < 70:
        byte = data[place]
        place += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value & (1 << 64) - 1, place
        shift += 7
    raise ValueError("unterminated varint")


def _read_fields(data: bytes) -> Iterator[tuple[int, int, Any]]:
    place = 0
    while place < len(data):
        key, place = _read_varint(data, place)
        wire_type = key & 7
        if wire_type == _VARINT:
            value, place = _read_varint(data, place)
            yield key >> 3, wire_type, value
            continue
        if wire_type == _SIZED:
            size, place = _read_varint(data, place)
        elif wire_type in (_FIXED64, _FIXED32):
            size = 8 if wire_type == _FIXED64 else 4
        else:
            raise ValueError(f"invalid wire type {wire_type}")
        if size > len(data) - place:
            raise ValueError("truncated field")
        yield key >> 3, wire_type, data[place:place + size]
        place += size


def decode(schema: Schema, data: bytes) -> Message:
    """Returns the fields that are present and known. ValueError: the bytes are no such message."""
    message: Message = {}
    for number, wire_type, value in _read_fields(data):
        name = schema.names.get(number)
        if name is None:
            continue
        field = schema.fields[name]
        if wire_type != _wire_type(field):
            raise ValueError(f"{schema.name}.{name} has the wrong type")
        if isinstance(field.kind, Schema):
            value = decode(field.kind, value)
        elif field.kind == "sint":
            value = value >> 1 ^ -(value & 1)
        elif field.kind == "double":
            value = struct.unpack("<d", value)[0]
        if field.is_repeated:
            message.setdefault(name, []).append(value)
        else:
            message[name] = value
    return message
