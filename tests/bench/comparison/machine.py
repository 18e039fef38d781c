"""Runs programs and reads their data in /proc. Every wait has a timeout."""

import contextlib
import glob
import json
import mmap
import os
import select
import signal
import socket
import subprocess
import time

# The longest time for a single command.
COMMAND_SECONDS = 600
_TICKS = os.sysconf('SC_CLK_TCK')
_PAGE = os.sysconf('SC_PAGE_SIZE')
# What a throughput row writes in one turn, and what the kernel may return to
# the host meanwhile.
_TOUCHED_BYTES = 5 * 2**30


class Trouble(Exception):
    """A figure cannot be measured. Contains the reason."""


def run(words, environment=None, seconds=COMMAND_SECONDS, feed=''):
    """Returns the standard output of a command that must succeed."""
    try:
        done = subprocess.run(
            words, env=environment, input=feed, timeout=seconds, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False)
    except subprocess.TimeoutExpired:
        raise Trouble('%s took longer than %d s' % (short(words), seconds))
    except OSError as error:
        raise Trouble('%s: %s' % (words[0], error))
    if done.returncode != 0:
        last = (done.stderr or done.stdout).strip().split('\n')[-3:]
        raise Trouble('%s ended with %d: %s' % (
            short(words), done.returncode, ' / '.join(last)))
    return done.stdout


def short(words):
    return ' '.join([os.path.basename(words[0])] + list(words[1:]))


def json_of(text, what):
    """Parses the last line, or the whole text, as JSON."""
    for piece in (text, text.strip().split('\n')[-1]):
        try:
            return json.loads(piece)
        except ValueError:
            continue
    raise Trouble('%s printed no JSON, but: %s' % (what, text[-200:]))


def start(words, log, environment=None):
    """Starts a program in the background with its output in the file `log`."""
    with open(log, 'ab') as out:
        return subprocess.Popen(words, env=environment, stdout=out,
                                stderr=out, stdin=subprocess.DEVNULL)


def end(process, seconds=15):
    """Ends a program started by `start`."""
    if process.poll() is None:
        process.terminate()
        try:
            process.wait(seconds)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


class Dialogue:
    """A program that answers each line of its input with one line of JSON."""

    def __init__(self, words, log, environment):
        with open(log, 'wb') as errors:
            self.process = subprocess.Popen(
                words, env=environment, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=errors)
        self.log = log

    def ask(self, line, seconds):
        with contextlib.suppress(BrokenPipeError):
            # The missing answer reports a program that has ended.
            os.write(self.process.stdin.fileno(), line.encode() + b'\n')
        return self.read(seconds)

    def read(self, seconds):
        if not select.select([self.process.stdout], [], [], seconds)[0]:
            raise Trouble('the client did not answer in %d s' % seconds)
        answer = self.process.stdout.readline()
        if not answer:
            with open(self.log, encoding='utf-8', errors='replace') as file:
                raise Trouble('the client ended: ' + file.read()[-1000:])
        return json.loads(answer)

    def end(self):
        """The program ends with its standard input."""
        self.process.stdin.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(10)
        end(self.process)


def wait_until(condition, seconds, what, step=0.005):
    """Waits until `condition()` is true and returns the elapsed time."""
    begin = time.monotonic()
    while not condition():
        if time.monotonic() - begin > seconds:
            raise Trouble('%s took longer than %d s' % (what, seconds))
        time.sleep(step)
    return time.monotonic() - begin


def answers(port):
    try:
        socket.create_connection(('127.0.0.1', port), 0.2).close()
        return True
    except OSError:
        return False


def free_base(count, seed):
    """Returns the first of `count` consecutive free ports."""
    for attempt in range(50):
        base = 20000 + (seed * 37 + attempt * 1009) % 10000
        if all(_is_free(port) for port in range(base, base + count)):
            return base
    raise Trouble('no %d free ports in a row' % count)


def _is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(('127.0.0.1', port))
        except OSError:
            return False
    return True


def resident_mib(pid):
    with open('/proc/%d/statm' % pid, encoding='ascii') as file:
        return int(file.read().split()[1]) * _PAGE / 2**20


def resident_together_mib(pids):
    """Memory of several processes, with shared pages counted once.

    A mapping's private pages belong to one process. Of its shared pages (those
    of programs), the largest part of any process counts.
    """
    private, shared = 0, {}
    for pid in pids:
        with open('/proc/%d/smaps' % pid, encoding='ascii') as file:
            key = None
            for line in file:
                words = line.split()
                if not words[0].endswith(':'):
                    # Range, permissions, offset, device, inode, path.
                    key = tuple(words[1:5])
                elif words[0].startswith('Private_') and words[2:] == ['kB']:
                    private += int(words[1])
                elif words[0].startswith('Shared_') and words[2:] == ['kB']:
                    mine = shared.setdefault(key, {})
                    mine[pid] = mine.get(pid, 0) + int(words[1])
    return (private + sum(max(of.values()) for of in shared.values())) / 1024


def cpu_seconds(pid):
    with open('/proc/%d/stat' % pid, encoding='ascii') as file:
        fields = file.read().rsplit(')', 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / _TICKS


def compiler_seconds(pid):
    """Processor time of the threads in which a JVM compiles its program."""
    ticks = 0
    for path in glob.glob('/proc/%d/task/*/stat' % pid):
        # A thread may end meanwhile.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
                open(path, encoding='utf-8') as file:
            name, fields = file.read().rsplit(')', 1)
            if 'CompilerThre' in name:
                ticks += sum(map(int, fields.split()[11:13]))
    return ticks / _TICKS


def await_quiet(pids, seconds=3):
    """Waits until the processes are nearly idle, but for `seconds` at most."""
    limit = time.monotonic() + seconds
    while time.monotonic() < limit:
        before = sum(map(cpu_seconds, pids))
        time.sleep(0.1)
        if sum(map(cpu_seconds, pids)) - before < 1.5 / _TICKS:
            return


def bytes_read(pid):
    """Bytes that the process has read, including those from the page cache."""
    return _io_counter(pid, 'rchar')


def bytes_written(pid):
    """Bytes that the process has written, including those not yet on disk."""
    return _io_counter(pid, 'wchar')


def _io_counter(pid, name):
    with open('/proc/%d/io' % pid, encoding='ascii') as file:
        for line in file:
            if line.startswith(name + ':'):
                return int(line.split()[1])
    raise Trouble('/proc/%d/io has no counter %s' % (pid, name))


def thread_switches():
    """The number of context switches of the whole machine since its start."""
    with open('/proc/stat', encoding='ascii') as file:
        return int(file.read().partition('\nctxt ')[2].split()[0])


def device_bytes_written(folder):
    """Bytes that the block device below `folder` has written, or NaN."""
    device = os.stat(folder).st_dev
    path = '/sys/dev/block/%d:%d/stat' % (os.major(device), os.minor(device))
    if not os.path.exists(path):
        return float('nan')
    with open(path, encoding='ascii') as file:
        return 512 * int(file.read().split()[6])


def evict(paths):
    """Removes the clean pages of these files from the page cache."""
    if not paths:
        raise Trouble('no files were found to remove from the page cache')
    for path in paths:
        with open(path, 'rb') as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def open_files(pid):
    return len(os.listdir('/proc/%d/fd' % pid))


def alive(pid):
    try:
        with open('/proc/%d/stat' % pid, encoding='ascii') as file:
            return file.read().rsplit(')', 1)[1].split()[0] not in 'ZX'
    except OSError:
        return False


def kill(pid):
    """Kills the process with SIGKILL and waits for its end."""
    os.kill(pid, signal.SIGKILL)
    wait_until(lambda: not alive(pid), 30, 'the end of process %d' % pid)


def settle():
    """Prepares the machine for a fast writer: no dirty pages, warm memory."""
    os.sync()
    touch_free_memory()


def touch_free_memory(most=_TOUCHED_BYTES):
    """Uses up to half of the free pages once. Returns the number of bytes.

    A virtual machine may return free pages to its host after two seconds, and
    pays for each when it uses it again. Call this right before a fast writer,
    but not before measuring latency, because returning pages causes pauses.
    """
    with open('/proc/meminfo', encoding='ascii') as file:
        sizes = dict(line.split(':') for line in file)
    free = int(sizes['MemFree'].split()[0]) * 1024
    size = min(free // 2, most) // _PAGE * _PAGE
    if size:
        with mmap.mmap(-1, size, mmap.MAP_PRIVATE) as memory:
            # The page cache takes large blocks of memory, as huge pages do.
            memory.madvise(mmap.MADV_HUGEPAGE)
            memory[::_PAGE] = b'\1' * (size // _PAGE)
    return size
