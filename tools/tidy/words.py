"""Forbidden calls, names and words, and what to use instead."""

import re

from source import Finding

_OS_FOLDERS = ('storage/env/', 'tools/', 'tests/')
_ENV = ('storage/env/',)
_PRINTERS = ('tools/', 'tests/', 'client/examples/')


class Banned:
    """A call that is forbidden outside the `allowed` folders."""

    def __init__(self, pattern, allowed, advice):
        self.pattern = re.compile(pattern)
        # Without a leading assertion, a search is many times faster.
        self.candidate = re.compile(
            re.sub(r'\\b|\(\?<![^)]*\)', '', pattern))
        self.allowed = allowed
        self.advice = advice


_CLOCK = 'take an env::Clock, or `now` as an argument'
_WAIT = 'wait for the event itself: a timer of env::EventLoop or a condition'
_FILE = 'use env::FileSystem, so that faults can be injected'

BANNED = [
    Banned(r'\b(system|steady|high_resolution)_clock::now\b', _OS_FOLDERS,
           _CLOCK),
    Banned(r'\babsl::Now\s*\(', _OS_FOLDERS, _CLOCK),
    Banned(r'\b(gettimeofday|clock_gettime|localtime|gmtime)\s*\(',
           _OS_FOLDERS, _CLOCK),
    Banned(r'(?<![\w.>])(std::|::)?time\s*\(\s*(nullptr|NULL|0)\s*\)',
           _OS_FOLDERS, _CLOCK),
    Banned(r'(?<![\w.>:])(std::|::)?s?rand\s*\(', (),
           'take a seed as an argument (env::RandomSource makes one)'),
    Banned(r'\bstd::random_device\b|\babsl::(Insecure)?BitGen\b', _ENV,
           'take a seed as an argument (env::RandomSource makes one)'),
    Banned(r'(?<![\w.>])(::)?(u|nano)?sleep\s*\(', _ENV, _WAIT),
    Banned(r'\bsleep_(for|until)\b|\babsl::SleepFor\b', _ENV, _WAIT),
    Banned(r'(?<![\w>:])::(open|openat|creat|read|pread|pwrite|write|writev'
           r'|rename|unlink|mkdir|ftruncate|fsync|fdatasync)\s*\(',
           _OS_FOLDERS, _FILE),
    Banned(r'\bf(open|write|read|printf)\s*\(', _OS_FOLDERS, _FILE),
    Banned(r'\bstd::(o|i)?fstream\b|\bstd::filesystem::', _OS_FOLDERS, _FILE),
    Banned(r'\bstd::(cout|cerr|clog)\b|(?<![\w:])printf\s*\(', _PRINTERS,
           'log with glog, or return the text; only tools and examples print'),
    # Only an exception can end a search of std::regex.
    Banned(r'(?<!\w)throw\b(?!\s*\(| std::regex_error)', (),
           'return an absl::Status (MakeError of proto/types/error.h)'),
    Banned(r'\babsl::(Internal|InvalidArgument|NotFound|Unavailable'
           r'|FailedPrecondition|OutOfRange|Unknown|ResourceExhausted)Error\s*'
           r'\(', ('tests/', 'storage/env/'),
           'use MakeError(ErrorCode::k…, what, what to do next)'),
]

_COLUMNS = 80

_PURE_LOG = re.compile(r'(?<!\w)V?LOG(_EVERY_N|_IF|_FIRST_N)?\s*\(')

REFUSED_NAMES = re.compile(
    r'\b(?:class|struct)\s+(?:ABSL_\w+(?:\([^)]*\))?\s+)?'
    r'(\w*(?:Manager|Helper|Util|Utils|Handler|Impl|Data|Info))'
    r'\s*(?:final\s*)?(?:$|:(?!:)|\{)')

_FRIEND_CLASS = re.compile(r'^\s*friend\s+(class|struct)\b')

# Split, so that this file does not violate its own rule.
_MARKS = ('TO' + 'DO', 'FIX' + 'ME', 'XX' + 'X', 'HA' + 'CK')
_UNFINISHED = re.compile(r'\b(%s)\b' % '|'.join(_MARKS))


def check_calls(source, pure):
    code = '\n'.join(map(str.strip, source.code_lines))
    bans = [ban for ban in BANNED if not source.path.startswith(ban.allowed)
            and ban.candidate.search(code)]
    for number, line in enumerate(source.code_lines, 1):
        # The patterns are slow, and indentation and comments are only spaces.
        line = line.strip()
        if not line:
            continue
        for ban in bans:
            match = ban.pattern.search(line)
            if not match:
                continue
            yield Finding(source.path, number, 'banned-call',
                          '`%s`: %s' % (match.group(0).strip(), ban.advice))
        if pure and _PURE_LOG.search(line):
            yield Finding(source.path, number, 'banned-call',
                          'pure code does not log; return what happened')


def check_names(source):
    for number, line in enumerate(source.code_lines, 1):
        if 'class' not in line and 'struct' not in line:
            continue
        match = REFUSED_NAMES.search(line)
        if match:
            yield Finding(source.path, number, 'refused-name',
                          '%s: name the thing, not its role in general '
                          '(PendingLog, not LogManager)' % match.group(1))
        if _FRIEND_CLASS.search(line):
            yield Finding(source.path, number, 'friend',
                          'no class is a friend of another; test and use it '
                          'through its public methods')


def check_unfinished(source):
    if not any(word in source.text for word in _MARKS):
        return
    for number, line in enumerate(source.lines, 1):
        match = _UNFINISHED.search(line)
        if match:
            yield Finding(source.path, number, 'unfinished',
                          '%s: finish it, or refuse the case by name '
                          '(UNSUPPORTED_FEATURE)' % match.group(0))


def check_columns(source):
    for number, line in enumerate(source.lines, 1):
        if len(line) <= _COLUMNS:
            continue
        if re.match(r'^\s*#\s*(include|ifndef|define|endif)\b', line):
            continue
        if re.search(r'https?://\S{40,}', line):
            continue
        yield Finding(source.path, number, 'line-length',
                      '%d columns, limit %d; break the line' %
                      (len(line), _COLUMNS))


def check_header(source):
    """Checks the opening comment and the include guard of a header."""
    if not source.is_header:
        return
    if not source.text.startswith('//'):
        yield Finding(source.path, 1, 'header-comment',
                      'open with a comment that says what the file is for')
    guard = 'BARNABAS_' + re.sub(r'[^A-Z0-9]', '_', source.path.upper()) + '_'
    if '#ifndef ' + guard not in source.text:
        yield Finding(source.path, 1, 'include-guard',
                      'guard the header with %s' % guard)


def check(source, pure=False):
    """All word rules for one C++ source."""
    yield from check_columns(source)
    yield from check_calls(source, pure)
    yield from check_names(source)
    yield from check_header(source)
