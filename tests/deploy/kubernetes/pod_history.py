"""Records the logs of all nodes, and when the name of a pod gets its address.

Times of log lines come from the Kubernetes nodes and the others from this
machine, so differences are only as exact as the clocks agree.
"""

import dataclasses
import datetime
import time

from namespace import Stream

NODES = 'app.kubernetes.io/component in (broker,controller)'


@dataclasses.dataclass
class Pod:
    """One pod. Its successor has the same name and another uid."""
    name: str
    uid: str
    address: str
    log: Stream
    restarts: int = 0

    def time_of(self, text, after=0):
        """The time of the first log line with `text`, or None."""
        for line in self.log.lines:
            if text in line:
                at = datetime.datetime.fromisoformat(line.split()[0])
                if at.timestamp() >= after:
                    return at.timestamp()
        return None


class PodHistory:

    def __init__(self, namespace):
        self._namespace = namespace
        self._pods = {}
        self._named_at = {}
        # The cluster's DNS server watches the same objects.
        namespace.stream(
            'get', 'endpointslices', '--watch', '-o',
            r'jsonpath={.endpoints[*].targetRef.uid}{"\n"}',
            on_line=self._on_endpoints)
        namespace.stream(
            'get', 'pods', '-l', NODES, '--watch', '-o',
            'jsonpath={.status.phase} {.metadata.name} {.metadata.uid} '
            r'{.status.podIP} {.status.containerStatuses[0].restartCount}'
            r'{"\n"}', on_line=self._on_pod)

    def _on_endpoints(self, line):
        for uid in line.split():
            self._named_at.setdefault(uid, time.time())

    def _on_pod(self, line):
        match line.split():
            case ['Running', name, uid, address, restarts]:
                if uid not in self._pods:
                    log = self._namespace.stream('logs', name, '--follow',
                                                 '--timestamps')
                    self._pods[uid] = Pod(name, uid, address, log)
                self._pods[uid].restarts = int(restarts)

    def pods(self):
        """All pods that have run, the oldest first."""
        return list(self._pods.values())

    def seconds_until_reached(self, pod):
        """Counts from when the name pointed to the pod; None until it is.

        A controller is reached when both others have connected to it. Nobody
        connects to a broker before it leads, so the end for a broker is that
        the controller has unfenced it.
        """
        if 'broker' in pod.name:
            times = [pod.time_of('has unfenced this broker')]
        else:
            node_id = int(pod.name.rpartition('-')[2]) + 1
            text = f'Connected to controller {node_id} at'
            first = {}
            for peer in self.pods():
                if at := peer.time_of(text, after=pod.time_of(' ') or 0):
                    first.setdefault(peer.name, at)
            times = list(first.values()) if len(first) == 2 else [None]
        if None in times or pod.uid not in self._named_at:
            return None
        return max(0, max(times) - self._named_at[pod.uid])

    def save(self, folder):
        for number, pod in enumerate(self.pods()):
            (folder / f'{number:02}-{pod.name}.log').write_text(
                f'Address {pod.address}, in DNS since '
                f'{self._named_at.get(pod.uid)}\n{pod.log.text()}')
