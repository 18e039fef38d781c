"""Rules about the tree as a whole: missing READMEs and tests, forbidden paths.
"""

import os
import re

from source import Finding

FOLDERS = ('proto', 'broker', 'controller', 'metadata', 'storage', 'client',
           'tests', 'tools', 'docs')
_SKIPPED = {'node_modules', '__pycache__', 'out'}
_SOURCES = ('.h', '.cc', '.proto', '.py', '.sh', '.bzl')
# Definitions of other projects' contracts, which do not follow our rules.
VENDORED = ('proto/google/', 'proto/grpc/')
_TESTED = ('storage/', 'metadata/', 'broker/partition/core/', 'broker/group/',
           'controller/planner/')
_STANDARD_ROOTS = {'bin', 'boot', 'dev', 'etc', 'home', 'lib', 'media', 'mnt',
                   'opt', 'proc', 'root', 'run', 'sbin', 'srv', 'sys', 'tmp',
                   'usr', 'var'}


def walk(root):
    """Every file of the project, as sorted paths relative to `root`."""
    found = []
    for name in sorted(os.listdir(root)):
        path = os.path.join(root, name)
        if os.path.isfile(path) and not os.path.islink(path):
            found.append(name)
    tops = [name for name in FOLDERS + ('.ci',)
            if os.path.isdir(os.path.join(root, name))]
    for top in tops:
        for folder, folders, files in os.walk(os.path.join(root, top)):
            folders[:] = sorted(name for name in folders
                                if name not in _SKIPPED)
            relative = os.path.relpath(folder, root)
            found += [relative + '/' + name for name in sorted(files)]
    return [path for path in found if not path.endswith('.pyc')]


def is_vendored(path):
    return path.startswith(VENDORED)


def pure_files(root, paths):
    """Sources named by a pure_cc_library rule anywhere in the tree."""
    found = set()
    for path in paths:
        if os.path.basename(path) != 'BUILD.bazel':
            continue
        folder = os.path.dirname(path)
        with open(os.path.join(root, path), encoding='utf-8') as file:
            text = file.read()
        for block in re.findall(r'^pure_cc_library\((.*?)^\)', text,
                                re.M | re.S):
            for name in re.findall(r'"([\w./]+\.(?:h|cc))"', block):
                found.add(folder + '/' + name)
    return frozenset(found)


def check_top_level(root):
    allowed = set(FOLDERS) | _SKIPPED
    for name in sorted(os.listdir(root)):
        full = os.path.join(root, name)
        if (os.path.isdir(full) and not os.path.islink(full) and
                not name.startswith('.') and name not in allowed):
            yield Finding(name, 1, 'top-level',
                          'the top level is fixed: %s' % ' '.join(FOLDERS))


def _needs_readme(folder, paths):
    if folder.startswith('tools/cli/'):
        # One table in tools/cli/README.md describes these.
        return False
    if folder.startswith('tests/'):
        # tests/X has the same structure as X and is described by X and
        # tests/README.md.
        mirrored = folder[len('tests/'):]
        return not any(path.startswith(mirrored + '/') for path in paths)
    return True


def _in_other_workspace(folder, present):
    while folder:
        if folder + '/WORKSPACE' in present:
            return True
        folder = os.path.dirname(folder)
    return False


def check_readmes(paths):
    present = set(paths)
    folders = sorted({os.path.dirname(path) for path in paths
                      if path.endswith(_SOURCES) and '/' in path})
    for folder in folders:
        readme = folder + '/README.md'
        if (readme not in present and not is_vendored(folder + '/') and
                not _in_other_workspace(folder, present) and
                _needs_readme(folder, present)):
            yield Finding(readme, 1, 'readme',
                          'say what the folder is for and which file to read '
                          'first')


def check_tests(paths, pure):
    """Storage and pure code have tests in the folder that mirrors theirs."""
    tested = {os.path.dirname(path)[len('tests/'):] for path in paths
              if path.startswith('tests/') and path.endswith('_test.cc')}
    missing = set()
    for path in paths:
        if not path.endswith('.cc') or path.startswith(('tests/', 'tools/')):
            continue
        if os.path.basename(path) == 'main.cc':
            continue
        folder = os.path.dirname(path)
        if ((path.startswith(_TESTED) or path in pure) and
                folder not in tested):
            missing.add(folder)
    for folder in sorted(missing):
        yield Finding(folder, 1, 'untested',
                      'write a test in tests/%s' % folder)


def machine_words(root):
    """Returns paths that are specific to the machine of this checkout."""
    real = os.path.realpath(root)
    words = {real + '/'} if real.count('/') > 1 else set()
    top = real.split('/')[1]
    if top and top not in _STANDARD_ROOTS:
        words.add('/' + top + '/')
    return words


def check_machine_paths(source, words):
    if not any(word in source.text for word in (*words, '/home/')):
        return
    for number, line in enumerate(source.lines, 1):
        for word in words:
            at = line.find(word)
            if at >= 0 and (at == 0 or not re.match(r'[\w./*})-]',
                                                    line[at - 1])):
                yield Finding(source.path, number, 'machine-path',
                              '%s exists on one machine only; use a path '
                              'relative to the workspace or $HOME' % word)
        if re.search(r'(?<![\w.])/home/(?!USER|\$|you\b)\w+', line):
            yield Finding(source.path, number, 'machine-path',
                          'names a home folder; use $HOME')
