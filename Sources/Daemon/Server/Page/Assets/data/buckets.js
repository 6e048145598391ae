// SPDX-License-Identifier: Apache-2.0
// The form fields for a backup target, which volumes, databases and the cluster share.
import { inNamespace, raw, then } from '../actions/action.js';
import { generatePassword } from '../actions/form.js';
import { can } from '../base/state.js';

export const PUT_SECRET = 'PUT /v1/secrets/{name}';
const isBucket = ({ to }) => Boolean(to?.startsWith('s3://')), isRepository = ({ to }) => Boolean(to?.startsWith('restic:'));
const needsKeys = values => isBucket(values) || isRepository(values);
const entersKeys = values => !values.credentials && can(PUT_SECRET);

/** `to` replaces properties of the first field. */
export const targetFields = to => ({
  to: { label: 'Destination', required: true, mono: true, placeholder: 's3://bucket/prefix', errorOf: ['directory', 'url', 'from'],
    hint: 'A directory on a node, `s3://BUCKET/PREFIX`, or `restic:` followed by a repository.', ...to },
  endpoint: { label: 'S3 endpoint', placeholder: 'Amazon S3', hint: 'The URL of a service such as MinIO, R2 or B2.', short: true, when: isBucket },
  region: { label: 'Region', placeholder: 'us-east-1', hint: '', short: true, when: isBucket },
  credentials: { label: 'Secret with the keys', pick: 'secret', widget: 'select', placeholder: 'None: enter them below', hint: '', when: needsKeys },
  access_key: { label: 'Access key ID', mono: true, short: true, when: values => isBucket(values) && entersKeys(values) },
  secret_key: { label: 'Secret access key', widget: 'secret', required: true, short: true, when: values => values.access_key },
  password: { label: 'Repository password', widget: 'secret', generate: true, test: 'repository-password', when: values => isRepository(values) && entersKeys(values),
    hint: 'Keep a copy. The backups cannot be read without it.' },
});

export const createsField = { label: 'Create the repository if it does not exist', hint: '', when: isRepository };

/** Each form has its own name for a new secret, so that a typing error cannot replace keys that work. */
export const targetValues = (to, { credentials, endpoint, region } = {}) => (
  { to, credentials: credentials || undefined, endpoint, region, newSecret: `backup-keys-${generatePassword().slice(0, 5).toLowerCase()}` });

/** The entered keys as the text of a secret. */
export const keysOf = values => values.password ?? (values.access_key && `AWS_ACCESS_KEY_ID=${values.access_key}\nAWS_SECRET_ACCESS_KEY=${values.secret_key}\n`);
const secretOf = values => (keysOf(values) ? values.newSecret : values.credentials);

/** Stores the entered keys. Returns nothing if the target needs none, or if the cluster is to use those that it knows. */
export async function bucketOf(values, request) {
  if (keysOf(values)) await request({ endpoint: PUT_SECRET, path: { name: values.newSecret }, body: { data: keysOf(values) } });
  return secretOf(values) && { credentials: secretOf(values), endpoint: values.endpoint, region: values.region };
}

export const storeKeysCommand = (values, subject) => keysOf(values) && ['secret', 'set', values.newSecret, inNamespace(subject), raw('< keys.txt'), then];
export const bucketFlags = values => ({ credentials: secretOf(values), endpoint: values.endpoint, region: values.region });

export const DEFAULT_KEEP = '7 latest, 7 daily, 4 weekly';
/** The number of backups that a user has chosen to keep. A rule stores the default as 7. */
export const chosenKeep = rule => (rule?.keep !== 7 || rule.keep_only ? rule?.keep : undefined);
export const keepField = label => ({ label, placeholder: DEFAULT_KEEP, hint: 'With a number, only that many are kept.' });
