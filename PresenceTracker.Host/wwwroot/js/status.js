// A user's status in a meta. The custom elements read idle and doNotDisturb, and backends often set status.

const STATUSES = ['online', 'busy', 'away'];
const FLAGS = ['idle', 'doNotDisturb'];

export const metaOfStatus = status => ({ status, idle: status === 'away', doNotDisturb: status === 'busy' });

/** The fields of a meta that hold its status. With another value, they are an application's own. */
export const statusFieldsOf = meta =>
    [...FLAGS.filter(flag => typeof meta[flag] === 'boolean'), ...(STATUSES.includes(meta.status) ? ['status'] : [])];

/** Undefined if the meta has no status. */
export function statusOf(meta) {
    if (meta.doNotDisturb === true || meta.idle === true) {
        return meta.doNotDisturb === true ? 'busy' : 'away';
    }

    const fields = statusFieldsOf(meta);
    return fields.includes('status') ? meta.status : fields.length > 0 ? 'online' : undefined;
}
