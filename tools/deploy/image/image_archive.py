"""Writes a container image as a tar file that is OCI layout and Docker archive.

Both formats refer to the same compressed layers. The bytes depend only on the
arguments.
"""

import dataclasses
import datetime
import gzip
import hashlib
import io
import json
import pathlib
import tarfile

_MEDIA_TYPE = 'application/vnd.oci.image.'
# Higher levels take much longer, and save only 1 % of the size.
GZIP_LEVEL = 5


@dataclasses.dataclass(frozen=True)
class Entry:
    """A file if it has content, a link if it has a target, else a folder."""

    content: bytes | None = None
    target: str = ''
    mode: int = 0o644
    owner: int = 0


# Entries by their path without a leading slash. Parent folders are implied.
Tree = dict[str, Entry]


def tar(tree: Tree, time: int = 0) -> bytes:
    # Layers have time zero, so that releases share one that has not changed.
    parents = {str(parent): Entry(mode=0o755) for path in tree
               for parent in pathlib.PurePath(path).parents[:-1]}
    result = io.BytesIO()
    with tarfile.open(fileobj=result, mode='w') as archive:
        for path, entry in sorted((parents | tree).items()):
            member = tarfile.TarInfo(path)
            member.mode = entry.mode
            member.mtime = time
            member.uid = member.gid = entry.owner
            if entry.content is not None:
                member.size = len(entry.content)
            elif entry.target:
                member.type, member.linkname = tarfile.SYMTYPE, entry.target
            else:
                member.type = tarfile.DIRTYPE
            archive.addfile(member, io.BytesIO(entry.content or b''))
    return result.getvalue()


def _json(value: object) -> bytes:
    return json.dumps(value, sort_keys=True).encode()


def _digest(content: bytes) -> str:
    return 'sha256:' + hashlib.sha256(content).hexdigest()


def _path(descriptor: dict) -> str:
    return 'blobs/' + descriptor['digest'].replace(':', '/')


def pack(name: str, tag: str, architecture: str, created: int, config: dict,
         layers: list[Tree]) -> bytes:
    """Returns the tar file. `created` is in seconds since 1970."""
    files: Tree = {}

    def add_blob(kind: str, content: bytes) -> dict:
        descriptor = {'mediaType': _MEDIA_TYPE + kind, 'size': len(content),
                      'digest': _digest(content)}
        files[_path(descriptor)] = Entry(content)
        return descriptor

    platform = {'architecture': architecture, 'os': 'linux'}
    time = datetime.datetime.fromtimestamp(created, datetime.UTC).isoformat()
    archives = [tar(layer) for layer in layers]
    layer_blobs = [
        add_blob('layer.v1.tar+gzip',
                 gzip.compress(archive, GZIP_LEVEL, mtime=0))
        for archive in archives]
    config_blob = add_blob('config.v1+json', _json({
        **platform, 'created': time, 'config': config,
        'history': [{'created': time} for _ in layers],
        'rootfs': {'type': 'layers',
                   'diff_ids': [_digest(archive) for archive in archives]}}))
    manifest = add_blob('manifest.v1+json', _json({
        'schemaVersion': 2, 'mediaType': _MEDIA_TYPE + 'manifest.v1+json',
        'config': config_blob, 'layers': layer_blobs}))

    files['oci-layout'] = Entry(_json({'imageLayoutVersion': '1.0.0'}))
    files['index.json'] = Entry(_json({
        'schemaVersion': 2, 'mediaType': _MEDIA_TYPE + 'index.v1+json',
        'manifests': [{**manifest, 'platform': platform, 'annotations': {
            # containerd finds a short name only in this expanded form.
            'io.containerd.image.name': f'docker.io/library/{name}:{tag}',
            'org.opencontainers.image.ref.name': tag}}]}))
    files['manifest.json'] = Entry(_json([{
        'Config': _path(config_blob), 'RepoTags': [f'{name}:{tag}'],
        'Layers': [_path(blob) for blob in layer_blobs]}]))
    return tar(files)
