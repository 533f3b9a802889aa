// The admin page. User input is only ever inserted as text, and URLs are relative so that they work under any path prefix.

const POLL_MS = 2_000;
const PAGE_SIZE = 100;

// The most rooms that the node returns in one response.
const ROOMS_MAX = 1_000;
const KEY = 'presence-api-key';
const ACTIONS = { rejected: 'A request was rejected', ended: 'A subscription was ended', closed: 'The connection was closed' };

const at = id => document.getElementById(id);
const number = value => value.toLocaleString('en');

// The selection is in the URL, so that operators can share a link to a user or a room.
let shown = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
let rooms = PAGE_SIZE;

// Whether the error that is shown came from a background refresh.
let isRefreshError = false;

async function request(path, parameters = {}, method = 'GET') {
    const key = sessionStorage.getItem(KEY);
    const headers = key ? { Authorization: `Bearer ${key}` } : {};
    const response = await fetch(`data/${path}?${new URLSearchParams(parameters)}`, { method, headers });
    at('key-form').hidden = response.status !== 401;
    if (!response.ok) {
        const problem = await response.json().catch(() => ({}));
        throw new Error(problem.detail ?? `The request failed with status ${response.status}.`);
    }

    return response.status === 204 ? null : response.json();
}

function row(...cells) {
    const made = document.createElement('tr');
    for (const cell of cells) {
        const { text, small, type, content } = typeof cell === 'object' ? cell : { text: cell };
        const td = made.insertCell();
        td.className = type ?? '';
        td.append(content ?? text ?? '');
        if (small !== undefined) {
            const more = document.createElement('small');
            more.textContent = small;
            td.append(more);
        }
    }

    return made;
}

// On a phone, the style sheet shows each row as a card, with these labels instead of the table's header.
function fill(id, rows) {
    const headers = at(id).closest('table').tHead.rows[0].cells;
    for (const cell of rows.flatMap(made => [...made.cells])) {
        cell.dataset.label = headers[cell.cellIndex].textContent;
    }

    at(id).replaceChildren(...rows);
}

function button(text, type, act) {
    const made = document.createElement('button');
    made.type = 'button';
    made.textContent = text;
    made.className = type;
    made.addEventListener('click', () => attempt(act));
    return { content: made };
}

const count = value => ({ text: number(value), type: 'number' });

function ago(since) {
    const minutes = Math.max(0, Math.round((Date.now() - new Date(since)) / 60_000));
    return minutes < 1 ? 'less than a minute' : minutes < 120 ? `${minutes} min` : minutes < 2_880 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / 1_440)} days`;
}

async function showNodes() {
    const { self, nodes } = await request('nodes');
    fill('nodes', nodes.map(node => row(
        { text: node.address, small: node.address === self ? 'this node' : undefined },
        { text: node.state, type: node.overloaded ? 'suspect' : node.state, small: node.overloaded ? 'overloaded' : undefined },
        count(node.presences),
        { text: node.state === 'down' ? '–' : node.lag === 0 ? 'none' : `${number(node.lag)} changes`, type: 'number' },
        { text: node.memory ? `${number(Math.round(node.memory / 1_048_576))} MB` : 'unknown', type: 'number' })));
    const up = nodes.filter(node => node.state === 'up').length;
    at('summary').textContent = `${up} of ${nodes.length} nodes up, ${number(nodes.reduce((sum, node) => sum + node.presences, 0))} presences`;
}

async function showRooms() {
    const prefix = at('prefix').value;
    const { topics } = await request('topics', { prefix, limit: Math.min(ROOMS_MAX, rooms + 1) });
    fill('rooms', topics.slice(0, rooms).map(({ topic, keys, metas, invisible }) => row(
        button(topic, 'link', () => show({ topic })), count(keys), { ...count(metas), small: invisible && `and ${number(invisible)} invisible` })));
    at('rooms-note').textContent = topics.length === 0 ? (prefix ? 'No rooms match.' : 'No rooms have users.')
        : topics.length === ROOMS_MAX ? 'Showing the first 1,000 rooms. Enter a prefix to find others.' : '';
    at('more').hidden = topics.length <= rooms;
}

async function showPresences() {
    if (shown.key === undefined && shown.topic === undefined) {
        return;
    }

    const { count: all, presences } = await request('presences', shown);
    fill('presences', presences.slice(0, 200).map(presence => row(
        { ...button(presence.key, 'link', () => show({ key: presence.key })), small: JSON.stringify(presence.meta) },
        { ...button(presence.topic, 'link', () => show({ topic: presence.topic })), small: presence.invisible && 'invisible' },
        { text: presence.since ? ago(presence.since) : 'unknown', small: presence.since ? new Date(presence.since).toLocaleString() : undefined },
        { text: presence.owner, small: presence.node },
        button('End', 'end', () => end(presence)))));
    const where = shown.key === undefined ? `in ${shown.topic}` : `of ${shown.key}`;
    at('presences-note').textContent =
        all === 0 ? `No presences ${where}.` : `${number(all)} ${all === 1 ? 'presence' : 'presences'} ${where}${all > 200 ? ', of which 200 are shown' : ''}.`;
}

const item = text => Object.assign(document.createElement('li'), { textContent: text });
const time = value => new Date(value).toLocaleString();

function describe({ kind, topic, key, state, receives, waitsForAuthorizer, omitted }) {
    const name = kind === 'Friends' ? 'friends list' : `${kind === 'View' ? 'view of ' : ''}${topic ?? 'several rooms'}`;
    const notes = [
        key === null || state === 'watching' ? state : `${state} as ${key}`,
        !receives && state !== 'pending' && 'receives nothing',
        waitsForAuthorizer && 'waits for the authorizer',
        omitted > 0 && `${number(omitted)} forbidden and omitted`];
    return `${name}: ${notes.filter(Boolean).join(', ')}`;
}

function subscriptionsOf({ subscriptions, subscriptionCount, hiddenKeys, hiddenKeyCount }) {
    const list = document.createElement('ul');
    const more = (all, listed) => all > listed.length ? [`and ${number(all - listed.length)} more`] : [];
    list.append(...[...subscriptions.map(describe), ...more(subscriptionCount, subscriptions)].map(item));
    return {
        content: subscriptionCount === 0 ? 'none' : list,
        small: hiddenKeyCount === 0 ? undefined : `Cannot see ${[...hiddenKeys, ...more(hiddenKeyCount, hiddenKeys)].join(', ')}`,
    };
}

function findingsOf({ key, count: all, connections, bans, unanswered }) {
    const subscriptions = connections.flatMap(connection => connection.subscriptions);
    const invisible = new Set(subscriptions.filter(({ state }) => state === 'invisible').map(({ topic }) => topic));
    return [
        ...bans.map(ban => `${ban.key} is banned from ${ban.topic ?? 'all rooms'} until ${time(ban.until)}${ban.reason ? `: ${ban.reason}` : '.'}`),
        invisible.size > 0 && `${key} is invisible in ${[...invisible].join(', ')}.`,
        all === 0 && `No connection was found with the user ID or key ${key}.`,
        all > connections.length && `Showing ${connections.length} of ${number(all)} connections.`,
        unanswered.length > 0 && `These nodes did not answer, so connections may be missing: ${unanswered.join(', ')}`,
    ].filter(Boolean);
}

async function showConnections() {
    const { key } = shown;
    const report = key ? await request('connections', { key }) : null;

    // A silent node delays the answer, and the operator may have selected another user by then.
    if (report === null || key !== shown.key) {
        return;
    }

    at('findings').replaceChildren(...findingsOf(report).map(item));
    fill('connections', report.connections.map(connection => row(
        { text: `${connection.endpoint} on ${connection.node}, ${connection.state}`, small: connection.id },
        { text: connection.userId ?? 'anonymous', small: connection.tokenExpiresAt ? `expires ${time(connection.tokenExpiresAt)}` : 'no expiry' },
        subscriptionsOf(connection),
        { text: `${number(connection.queuedBytes)} B`, type: 'number' })));
    fill('rejections', report.rejections.map(rejection => row(
        { text: time(rejection.at), small: rejection.node },
        { text: rejection.topic ?? '–', small: rejection.key === null ? undefined : `as ${rejection.key}` },
        { text: [rejection.code, rejection.reason].filter(Boolean).join(': '), small: ACTIONS[rejection.action] },
        count(rejection.count))));
    at('rejections-note').textContent = report.rejections.length === 0 ? 'No rejection is recorded.' : '';
    at('inspection').hidden = false;
}

async function showBans() {
    const { count: all, bans } = await request('bans');
    fill('bans', bans.map(ban => row(
        ban.key, ban.topic ?? 'all rooms', new Date(ban.until).toLocaleString(), ban.reason,
        button('Unban', 'end', () => changeBan('DELETE', ban.topic, { key: ban.key })))));
    at('bans-note').textContent = all === 0 ? 'No user is banned.' : all > bans.length ? `Showing 1,000 of ${number(all)} bans.` : '';
}

async function changeBan(method, topic, parameters) {
    await request('bans', topic ? { ...parameters, topic } : parameters, method);
    await showBans();
}

async function show(what) {
    shown = what;
    history.replaceState(null, '', `#${new URLSearchParams(what)}`);
    at('user').value = what.key ?? '';
    at('inspection').hidden = true;
    await Promise.all([showPresences(), showConnections()]);
}

async function end({ topic, key, owner }) {
    const reason = prompt(`End the presence of ${key} in ${topic}? Enter a reason, which other users can see:`, '');
    if (reason !== null) {
        await request('presences', { topic, key, owner, reason, disconnect: owner.startsWith('connection:') }, 'DELETE');
        await showPresences();
    }
}

// A successful refresh must not hide the error of an operator's action.
async function attempt(act, isRefresh = false) {
    const problem = at('problem');
    try {
        await act();
        problem.hidden ||= !isRefresh || isRefreshError;
    } catch (error) {
        problem.textContent = error.message;
        problem.hidden = false;
        isRefreshError = isRefresh;
    }
}

async function refresh() {
    if (document.visibilityState === 'visible') {
        await attempt(async () => {
            await showNodes();
            await Promise.all([showRooms(), showPresences(), showConnections(), showBans()]);
        }, true);
    }

    setTimeout(refresh, POLL_MS);
}

at('find').addEventListener('submit', event => {
    event.preventDefault();
    attempt(() => show({ key: at('user').value }));
});
at('ban').addEventListener('submit', event => {
    event.preventDefault();
    const parameters = { key: at('ban-key').value, seconds: 60 * at('ban-minutes').value, reason: at('ban-reason').value };
    attempt(() => changeBan('PUT', at('ban-topic').value, parameters));
});
at('key-form').addEventListener('submit', event => {
    event.preventDefault();
    sessionStorage.setItem(KEY, at('api-key').value.trim());
    attempt(showNodes);
});
at('prefix').addEventListener('input', () => attempt(showRooms));
at('more').addEventListener('click', () => {
    rooms += PAGE_SIZE;
    attempt(showRooms);
});
at('user').value = shown.key ?? '';
refresh();
