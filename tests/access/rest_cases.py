"""A request for each REST path of the schema registry, and its rights."""

from access.scene import READS_SUBJECT, SCHEMA, SKETCH, Case, Scene

_KNOWN, _NEW = {'schema': SCHEMA['text']}, {'schema': SKETCH['text']}
_LEVEL, _MODE = {'compatibility': 'FORWARD'}, {'mode': 'READWRITE'}


def _subject(**more):
    return lambda s: {'S': s.subject, 'V': 1, **more}


def _sketch(**more):
    return lambda s: {'S': s.sketch, 'V': 1, **more}


def _id(s):
    return {'N': s.schema.id, 'G': s.schema.guid}


CASES = [
    Case('GET /'),
    Case('GET /contexts'),
    Case('GET /schemas/types'),
    Case('GET /schemas', READS_SUBJECT, shows='{subject}'),
    Case('GET /schemas/ids/N', READS_SUBJECT, _id),
    Case('GET /schemas/ids/N/schema', READS_SUBJECT, _id),
    Case('GET /schemas/ids/N/subjects', READS_SUBJECT, _id),
    Case('GET /schemas/ids/N/versions', READS_SUBJECT, _id),
    Case('GET /schemas/guids/G', READS_SUBJECT, _id),
    Case('GET /schemas/guids/G/ids', READS_SUBJECT, _id),
    Case('GET /subjects', READS_SUBJECT, shows='{subject}'),
    Case('GET /subjects', 'read sketch|write sketch',
         lambda s: {'query': '?deleted=true'}, Scene.hide_sketch,
         shows='{sketch}'),
    Case('POST /subjects/S', READS_SUBJECT, _subject(body=_KNOWN)),
    Case('GET /subjects/S/versions', READS_SUBJECT, _subject()),
    Case('GET /subjects/S/versions', READS_SUBJECT,
         lambda s: {'S': ':.:' + s.subject}),
    Case('GET /subjects/S/versions/V', READS_SUBJECT, _subject()),
    Case('GET /subjects/S/versions/V', READS_SUBJECT, _subject(V='latest')),
    Case('GET /subjects/S/versions/V/schema', READS_SUBJECT, _subject()),
    Case('GET /subjects/S/versions/V/referencedby', READS_SUBJECT, _subject()),
    Case('POST /compatibility/subjects/S/versions', READS_SUBJECT,
         _subject(body=_NEW, query='?verbose=true')),
    Case('POST /compatibility/subjects/S/versions/V', READS_SUBJECT,
         _subject(body=_NEW)),
    Case('POST /subjects/S/versions', 'write subject', _subject(body=_KNOWN)),
    Case('POST /subjects/S/versions', 'write sketch', _sketch(body=_NEW),
         Scene.drop_sketch),
    Case('POST /subjects/S/versions', 'write sketch, alter cluster',
         _sketch(body=_NEW | {'id': 9000}), Scene.prepare_import),
    Case('DELETE /subjects/S', 'delete sketch', _sketch(), Scene.create_sketch,
         again='40404'),
    Case('DELETE /subjects/S', 'delete sketch',
         _sketch(query='?permanent=true'), Scene.hide_sketch, again='40401'),
    Case('DELETE /subjects/S/versions/V', 'delete sketch', _sketch(),
         Scene.create_sketch, again='40406'),
    Case('GET /config'),
    Case('GET /mode'),
    Case('GET /config/S', READS_SUBJECT, _subject(), Scene.set_levels),
    Case('GET /mode/S', READS_SUBJECT, _subject(), Scene.set_levels),
    Case('PUT /config', 'alter_configs cluster', lambda s: {'body': _LEVEL}),
    Case('PUT /mode', 'alter_configs cluster', lambda s: {'body': _MODE}),
    Case('DELETE /config', 'alter_configs cluster'),
    Case('DELETE /mode', 'alter_configs cluster'),
    Case('DELETE /config/S', 'alter_configs subject', _subject(),
         Scene.set_levels, again='40401'),
    Case('DELETE /mode/S', 'alter_configs subject', _subject(),
         Scene.set_levels, again='40401'),
    Case('PUT /config/S', 'alter_configs subject', _subject(body=_LEVEL)),
    Case('PUT /mode/S', 'alter_configs subject', _subject(body=_MODE)),
]
