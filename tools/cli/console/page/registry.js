// Reads the schema registry.
import {call} from './api.js';
import {cli} from './format.js';
import {banner} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

/** @type {Record<string, {label: string, extension: string}>} */
const TYPES = {
  AVRO: {label: 'Avro', extension: 'avsc'},
  PROTOBUF: {label: 'Protobuf', extension: 'proto'},
  JSON: {label: 'JSON Schema', extension: 'json'},
};

/** @param {{type: string}} schema */
export const typeOf = ({type}) => TYPES[String(type).replace('SCHEMA_TYPE_', '')] ?? {label: type, extension: 'txt'};

/**
 * Returns the versions of all pages, without their texts.
 * @param {object} request @param {AbortSignal} [signal] @returns {Promise<Message[]>}
 */
export async function listVersions(request, signal) {
  const pages = [];
  let pageToken = '';
  do {
    const page = await call('Schemas/ListSchemas', {...request, pageToken}, signal);
    pages.push(page.versions);
    pageToken = page.nextPageToken;
  } while (pageToken);
  return pages.flat();
}

/**
 * Handles the error of a call whose result a screen can leave out.
 * @param {Message} error
 */
export const ignoreRefusal = error => /PERMISSION_DENIED|AUTHORIZATION_FAILED/.test(error.code) ? undefined : Promise.reject(error);

/**
 * Shows an error. A cluster without a registry gets an explanation instead.
 * @param {Message} error
 */
export const registryBanner = error => !/UNSUPPORTED|UNIMPLEMENTED/.test(error.code) ? banner(error) :
  banner({code: 'This cluster has no schema registry yet', message: error.message,
    hint: `upgrade all nodes, then run ${cli('cluster features upgrade', ['metadata'])}`}, 'name');
