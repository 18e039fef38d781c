"""Reads the public protos with their comments and annotations."""

import pathlib
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

from google.protobuf import descriptor_pb2, message_factory

PACKAGE = 'barnabas.v1'
_FILE = descriptor_pb2.FileDescriptorProto
# The lists of descriptors that have children with comments.
_CHILDREN = ('message_type', 'enum_type', 'service', 'nested_type', 'field',
             'value', 'method')


class Protos:
    """The descriptors of proto/barnabas/v1."""

    def __init__(self, root: pathlib.Path) -> None:
        names = sorted(str(path.relative_to(root / 'proto')) for path in
                       (root / 'proto/barnabas/v1').glob('*.proto'))
        with tempfile.NamedTemporaryFile() as output:
            subprocess.run(
                ['protoc', f'-I{root}/proto', '-I/usr/include',
                 '--include_imports', '--include_source_info',
                 '-o', output.name, *names], check=True)
            found = descriptor_pb2.FileDescriptorSet.FromString(output.read())
        self._classes = message_factory.GetMessages(found.file)
        self.files = [file for file in found.file if file.package == PACKAGE]
        self._comments: dict[str, str] = {}
        self._descriptors: dict[str, Any] = {}
        for file in self.files:
            self._add(file)

    def _add(self, file: Any) -> None:
        places = {tuple(place.path): place
                  for place in file.source_code_info.location}
        self._comments[file.name] = places[
            _FILE.SYNTAX_FIELD_NUMBER,].leading_comments
        for name, path, descriptor in _walk(file, '', ()):
            self._descriptors[name] = descriptor
            if path in places:
                self._comments[name] = (places[path].leading_comments +
                                        places[path].trailing_comments)

    def find(self, name: str) -> Any:
        """Returns the descriptor of a name without the package."""
        return self._descriptors[name]

    def comment(self, name: str) -> str:
        """Returns the comment of a file or of a name without the package."""
        return '\n'.join(line.removeprefix(' ') for line in
                         self._comments.get(name, '').splitlines())

    def annotation(self, descriptor: Any, extension: str) -> Any:
        """Returns the value of an extension in the options of a descriptor."""
        options = self._classes[descriptor.options.DESCRIPTOR.full_name]
        field = options.DESCRIPTOR.file.pool.FindExtensionByName(
            f'{PACKAGE}.{extension}')
        return options.FromString(
            descriptor.options.SerializeToString()).Extensions[field]


def _walk(parent: Any, prefix: str, path: tuple[int, ...]
          ) -> Iterator[tuple[str, tuple[int, ...], Any]]:
    for field, children in parent.ListFields():
        if field.name not in _CHILDREN:
            continue
        for index, child in enumerate(children):
            name, place = prefix + child.name, (*path, field.number, index)
            yield name, place, child
            yield from _walk(child, name + '.', place)


def enum_name(message: Any, field: str) -> str:
    """Returns the name of the value that a field of an enum type has."""
    values = message.DESCRIPTOR.fields_by_name[field].enum_type.values_by_number
    return values[getattr(message, field)].name


def type_name(field: Any) -> str:
    """Returns the type of a field as in the proto, without the package."""
    return (field.type_name.removeprefix('.').removeprefix(PACKAGE + '.') or
            field.Type.Name(field.type).removeprefix('TYPE_').lower())
