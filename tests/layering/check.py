"""Checks Bazel's dependency graph against the layers of the project.

    check.py TIDY-FOLDER GRAPH [BUILD-FILE-ROOT]

GRAPH is the output of `bazel query --output=graph`. The table in
tools/tidy/layers.py determines what a package may depend on. tools/tidy applies
it to #include lines; this program applies it to direct dependencies, and checks
external libraries in all transitive dependencies.
"""

import os
import re
import sys

sys.path.insert(0, sys.argv[1])
# pylint: disable=wrong-import-position
import layers  # noqa: E402
import tree  # noqa: E402

_EDGE = re.compile(r'^\s*"([^"]+)"(?:\s*->\s*"([^"]+)")?\s*$')
_PROJECT = re.compile(r'^//(broker|client|controller|metadata|proto|storage'
                      r'|tests|tools)[/:]')
_BUNDLE = '"//tools/bazel/bundles:'

GRPC = '@com_github_grpc_grpc//'
ROCKSDB = '@com_github_facebook_rocksdb//'
PROTOBUF = '@com_google_protobuf//'

# The libraries that pure code may use.
PURE_LIBRARIES = re.compile(
    r'^(@com_google_protobuf//|@com_github_google_glog//'
    r'|@com_googlesource_code_re2//|@barnabas_clang//'
    r'|@com_github_nlohmann_json//'
    r'|@com_github_jbeder_yaml_cpp//|@com_github_intel_isal//|@compression//'
    r'|@com_google_absl//absl/(base|container|functional|hash|numeric|status'
    r'|strings|time|types)[:/]?.*|@rules_cc//cc.*|@bazel_tools//.*|@local_.*)')


def read_graph(lines):
    """Returns {label: set of direct dependencies}, files left out."""
    graph = {}
    for line in lines:
        match = _EDGE.match(line)
        if not match:
            continue
        left, right = match.groups()
        # A bundle only compiles its members, which keep their own dependencies.
        if _BUNDLE in line:
            continue
        graph.setdefault(left, set())
        if right:
            graph[left].add(right)
            graph.setdefault(right, set())
    return graph


def closure(graph, label):
    seen, todo = set(), [label]
    while todo:
        for dep in graph.get(todo.pop(), ()):
            if dep not in seen:
                seen.add(dep)
                todo.append(dep)
    return seen


def as_path(label):
    """//storage/log:segment -> storage/log/segment, as included."""
    path = label[2:].replace(':', '/')
    if path.startswith('proto/') and not path.startswith(
            ('proto/types/', 'proto/kafka/')):
        return path[len('proto/'):]
    return path


def is_file(label):
    return bool(re.search(r'\.(h|cc|proto|py|sh|bzl|bazel|txt)$', label))


def is_generator(label):
    """proto.bzl's genrules and lists of sources, not code that links."""
    return bool(re.search(r'_(messages|stubs|src|all_src)$', label))


def check(graph):
    """Yields a sentence for each forbidden dependency."""
    for label in sorted(graph):
        if (not _PROJECT.match(label) or is_file(label) or
                is_generator(label)):
            continue
        layer = layers.layer_of(label[2:].replace(':', '/') + '.cc')
        if layer is None:
            continue
        yield from _check_project(graph, label, layer)
        yield from _check_libraries(graph, label, layer)


def _check_project(graph, label, layer):
    for dep in sorted(graph[label]):
        if not _PROJECT.match(dep) or is_file(dep) or is_generator(dep):
            continue
        path = as_path(dep)
        if (not path.startswith(layer.project) or
                path.startswith(layer.refused or ('\0',))):
            yield ('%s depends on %s: %s may use lower layers only' %
                   (label, dep, layer.folder))


def _check_libraries(graph, label, layer):
    everything = closure(graph, label)
    folder = label[2:].split(':')[0] + '/'
    grpc_stub = (label.endswith(('_grpc', '_grpc_headers')) and
                 folder.startswith('proto/'))
    if not layer.grpc and not grpc_stub:
        for dep in sorted(everything):
            if dep.startswith(GRPC):
                yield '%s reaches gRPC (%s)' % (label, dep)
                break
    for dep in sorted(graph[label]):
        if dep.startswith(ROCKSDB) and not folder.startswith(
                ('storage/offsets/', 'tests/', 'tools/')):
            yield ('%s depends on RocksDB: only storage/offsets may' % label)
        if dep.startswith(PROTOBUF) and folder.startswith('storage/'):
            yield ('%s depends on protobuf: storage must not' % label)
    if folder.startswith(layers.PURE_FOLDERS) or folder == 'proto/types/':
        yield from _check_pure(graph, label)


def _check_pure(graph, label):
    for dep in sorted(closure(graph, label)):
        if ((dep.startswith('@') and not PURE_LIBRARIES.match(dep)) or
                dep.startswith(('//storage/env', '//storage/log'))):
            yield '%s is pure and reaches %s' % (label, dep)


def declared_libraries(root):
    """Labels of all cc libraries except those of tests and tools."""
    found = set()
    for path in tree.walk(root):
        folder = os.path.dirname(path)
        if (os.path.basename(path) != 'BUILD.bazel' or not folder or
                folder.startswith(('tests', 'tools', 'proto'))):
            continue
        with open(os.path.join(root, path), encoding='utf-8') as file:
            text = file.read()
        for kind, block in re.findall(
                r'^(cc_library|pure_cc_library)\((.*?)^\)', text, re.M | re.S):
            name = re.search(r'^\s*name = "([^"]+)"', block, re.M).group(1)
            pure = (folder + '/').startswith(layers.PURE_FOLDERS)
            found.add(('//%s:%s' % (folder, name), kind, pure))
    return sorted(found)


def check_declared(graph, declared):
    for label, kind, pure in declared:
        if kind == 'pure_cc_library' and not pure:
            yield from _check_pure(graph, label)
        if label not in graph:
            yield ('%s is linked by no program: remove it, or list it in '
                   'tests/layering/BUILD.bazel' % label)
        if pure and kind != 'pure_cc_library':
            yield '%s is in a pure folder: make it a pure_cc_library' % label


def main():
    with open(sys.argv[2], encoding='utf-8') as file:
        graph = read_graph(file)
    faults = list(check(graph))
    if len(sys.argv) > 3:
        faults += check_declared(graph, declared_libraries(sys.argv[3]))
    for fault in faults:
        print(fault)
    print('%d targets, %d faults' % (len(graph), len(faults)))
    return 1 if faults or not graph else 0


if __name__ == '__main__':
    sys.exit(main())
