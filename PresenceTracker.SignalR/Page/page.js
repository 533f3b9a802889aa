// The admin page. User input is only ever inserted as text, and URLs are relative so that they work under any path prefix.

import { element, identified, setText, show, showRows } from './dom.js';
import { request, UnreachableError } from './http.js';
import { KeyPrompt } from './key-prompt.js';

const POLL_MS = 2_000;

// Also in PresenceListEndpoint.
const PAGE_SIZE = 100;

// The most rooms that the node returns in one response.
const ROOMS_MAX = 1_000;
const ACTIONS = { rejected: 'A request was rejected', ended: 'A subscription was ended', closed: 'The connection was closed' };

const at = id => document.getElementById(id);
const number = value => value.toLocaleString('en');
const time = value => new Date(value).toLocaleString();
const item = (text, index) => identified(index, element('li', '', text));
const count = value => ({ text: number(value), type: 'number' });

// Without quotes, a key with a space at its end would look like another user's.
const keyText = key => (key === key.trim() ? key : JSON.stringify(key));

// A room can have any name, including "all rooms".
const scopeText = topic => (topic ? `room ${JSON.stringify(topic)}` : 'all rooms');
const data = (path, parameters, method) => request(`data/${path}?${new URLSearchParams(parameters)}`, method);

// Uses aria-disabled, because a disabled button loses the keyboard focus.
const enable = (control, isOn) => control.setAttribute('aria-disabled', !isOn);
const isEnabled = control => control.getAttribute('aria-disabled') !== 'true';

const keyPrompt = new KeyPrompt('API key', refresh);

// The selection is in the URL, so that operators can share a link to a user or a room.
let shown;
let rooms = PAGE_SIZE;
let refreshes = 0;
let refreshedAt;
let timer;

// The key that a row has put into the ban form, until the operator edits that field.
let chosenKey;

function row(id, ...cells) {
    const made = identified(id, document.createElement('tr'));
    for (const cell of cells) {
        const { text, small, type, content } = typeof cell === 'object' ? cell : { text: cell };
        made.append(element('td', type ?? '', content ?? text ?? '', ...(small === undefined ? [] : [element('small', '', small)])));
    }

    return made;
}

function fill(id, rows) {
    // On a phone, the style sheet shows each row as a card, with these labels instead of the table's header.
    const headers = at(id).closest('table').tHead.rows[0].cells;
    for (const cell of rows.flatMap(made => [...made.cells])) {
        cell.dataset.label = headers[cell.cellIndex].textContent;
    }

    // A row that is gone stays while it is in use. Otherwise the focus would be lost, and a second click would hit the next row.
    for (const used of at(id).querySelectorAll('tr:focus-within, tr:has(button:hover)')) {
        if (!rows.some(made => made.dataset.id === used.dataset.id)) {
            used.className = 'gone';
            used.querySelectorAll('button').forEach(action => enable(action, false));
            used.querySelectorAll('.number').forEach(cell => setText(cell, '0'));
            rows.splice(used.sectionRowIndex, 0, used);
        }
    }

    showRows(at(id), rows);
}

const link = (text, selection) => ({ content: Object.assign(element('a', '', text), { href: `#${new URLSearchParams(selection)}` }) });

function button(text, act) {
    const made = Object.assign(element('button', 'end', text), { type: 'button' });
    made.addEventListener('click', () => isEnabled(made) && act(made));
    return { content: made };
}

function ago(since) {
    const minutes = Math.max(0, Math.round((Date.now() - new Date(since)) / 60_000));
    return minutes < 1 ? 'less than a minute' : minutes < 120 ? `${minutes} min` : minutes < 2_880 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / 1_440)} days`;
}

function showNodes({ self, nodes }) {
    fill('nodes', nodes.map(node => row(node.address,
        { text: node.address, small: node.address === self ? 'this node' : undefined },
        { text: node.state, type: node.overloaded ? 'suspect' : node.state, small: node.overloaded ? 'overloaded' : undefined },
        count(node.presences),
        { text: node.state === 'down' ? '–' : node.lag === 0 ? 'none' : `${number(node.lag)} changes`, type: 'number' },
        { text: node.memory ? `${number(Math.round(node.memory / 1_048_576))} MB` : 'unknown', type: 'number' })));
}

function summaryOf({ nodes }) {
    const up = nodes.filter(node => node.state === 'up').length;
    return `${up} of ${nodes.length} nodes up, ${presencesOf(nodes.reduce((sum, node) => sum + node.presences, 0))}`;
}

const presencesOf = all => `${number(all)} ${all === 1 ? 'presence' : 'presences'}`;

async function showRooms(load) {
    const prefix = at('prefix').value.trim();
    const { topics } = await load('topics', { prefix, limit: Math.min(ROOMS_MAX, rooms + 1) });
    fill('rooms', topics.slice(0, rooms).map(({ topic, keys, metas, invisible }) => row(topic,
        { ...link(topic, { topic }), type: topic === shown.topic ? 'selected' : '' },
        count(keys),
        { ...count(metas), small: invisible && `and ${number(invisible)} invisible` })));
    setText(at('rooms-note'), topics.length === 0 ? (prefix ? 'No rooms match.' : 'No rooms have users.')
        : topics.length === ROOMS_MAX ? 'Showing the first 1,000 rooms. Enter a prefix to find others.' : '');
    at('more').hidden = topics.length <= rooms;
}

async function showPresences(load) {
    const { topic, key, search } = shown;
    const where = [search && `matching ${search}`, key && `of ${key}`, topic && `in ${topic}`].filter(Boolean).join(' ');
    const { count: all, presences } = where ? await load('presences', shown) : { count: 0, presences: [] };
    const offset = Number(shown.offset ?? 0);
    if (offset > 0 && presences.length === 0) {
        location.replace(`#${new URLSearchParams({ ...shown, offset: Math.max(0, Math.ceil(all / PAGE_SIZE) - 1) * PAGE_SIZE })}`);
        return;
    }

    fill('presences', presences.map(presence => row([presence.topic, presence.key, presence.owner, presence.node],
        { ...link(keyText(presence.key), { key: presence.key }), small: JSON.stringify(presence.meta) },
        { ...link(presence.topic, { topic: presence.topic }), small: presence.invisible && 'invisible' },
        { text: presence.since ? ago(presence.since) : 'unknown', small: presence.since ? time(presence.since) : undefined },
        { text: presence.owner, small: presence.node },
        button('End', clicked => end(clicked, presence)),
        button('Ban…', () => offerBan(presence.key)))));
    const range = all > presences.length ? `${number(offset + 1)} to ${number(offset + presences.length)} of ` : '';
    setText(at('presences-note'), !where ? 'Select a room, or search for a user.'
        : all === 0 ? `No presences ${where}.` : `${range}${presencesOf(all)} ${where}`);
    at('previous').hidden = at('next').hidden = !range;
    enable(at('previous'), offset > 0);
    enable(at('next'), offset + presences.length < all);

    // A search can be part of a name instead of a key. Then there is nothing to inspect.
    const report = key ?? search ? await load('connections', { key: key ?? search }) : null;
    at('inspection').hidden = !report || (!key && all > 0 && report.count + report.bans.length + report.rejections.length === 0);
    if (report) {
        showConnections(report);
    }
}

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
        ...bans.map(ban => `${keyText(ban.key)} is banned from ${scopeText(ban.topic)} until ${time(ban.until)}${ban.reason ? `: ${ban.reason}` : '.'}`),
        invisible.size > 0 && `${key} is invisible in ${[...invisible].join(', ')}.`,
        all === 0 && `No connection was found with the user ID or key ${key}.`,
        all > connections.length && `Showing ${connections.length} of ${number(all)} connections.`,
        unanswered.length > 0 && `These nodes did not answer, so connections may be missing: ${unanswered.join(', ')}`,
    ].filter(Boolean);
}

function showConnections(report) {
    showRows(at('findings'), findingsOf(report).map(item));
    fill('connections', report.connections.map(connection => row([connection.node, connection.id],
        { text: `${connection.endpoint} on ${connection.node}, ${connection.state}`, small: connection.id },
        { text: connection.userId ?? 'anonymous', small: connection.tokenExpiresAt ? `expires ${time(connection.tokenExpiresAt)}` : 'no expiry' },
        subscriptionsOf(connection),
        { text: `${number(connection.queuedBytes)} B`, type: 'number' })));
    fill('rejections', report.rejections.map((rejection, index) => row(index,
        { text: time(rejection.at), small: rejection.node },
        { text: rejection.topic ?? '–', small: rejection.key === null ? undefined : `as ${rejection.key}` },
        { text: [rejection.code, rejection.reason].filter(Boolean).join(': '), small: ACTIONS[rejection.action] },
        count(rejection.count))));
    setText(at('rejections-note'), report.rejections.length === 0 ? 'No rejection is recorded.' : '');
}

async function showBans(load) {
    const { count: all, bans } = await load('bans');
    const user = all > bans.length && (shown.key ?? shown.search);
    const listed = user ? (await load('bans', { key: user })).bans : bans;
    fill('bans', listed.map(ban => row([ban.key, ban.topic],
        keyText(ban.key), scopeText(ban.topic), time(ban.until), ban.reason,
        button('Unban', clicked => changeBans(clicked, () => data('bans', banOf(ban.key, ban.topic), 'DELETE'), 'Lifted')))));
    setText(at('bans-note'), all === 0 ? 'No user is banned.'
        : user ? `Showing only the bans of ${user}, of ${number(all)} in all.`
        : all > bans.length ? `Showing ${number(bans.length)} of ${number(all)} bans. Search for a key to see its bans.` : '');
}

const banOf = (key, topic) => (topic ? { key, topic } : { key });

function offerBan(key) {
    at('ban-key').value = chosenKey = key;
    at('ban-reason').focus();
}

/** Spaces around a typed key or topic are an accident, unless a presence has exactly that name. */
async function intendedName(parameter, typed) {
    const name = typed.trim();
    if (name === typed) {
        return name;
    }

    const { count: matches } = await data('presences', { [parameter]: typed });
    return matches > 0 ? typed : name;
}

async function sendBan() {
    const [typedKey, typedTopic] = [at('ban-key').value, at('ban-topic').value];
    const details = { seconds: 60 * at('ban-minutes').value, reason: trimmed('ban-reason') };
    const key = chosenKey ?? await intendedName('key', typedKey);
    const topic = await intendedName('topic', typedTopic);
    const { ended } = await data('bans', { ...banOf(key, topic), ...details }, 'PUT');
    const effect = ended > 0 ? presencesOf(ended) : 'no presence. To ban a user who is online, find them above, and select Ban in their row';
    setText(at('ban-result'), `Banned ${keyText(key)} from ${scopeText(topic)}, which ended ${effect}.`);
}

function changeBans(clicked, send, doneText) {
    setText(at('ban-result'), '');
    return change(clicked, at('ban-problem'), send, doneText);
}

async function end(clicked, { topic, key, owner }) {
    const reason = prompt(`End the presence of ${keyText(key)} in ${topic}? Enter a reason, which this user and others can see:`, '')?.trim();
    if (reason !== undefined) {
        const parameters = { topic, key, owner, reason, disconnect: owner.startsWith('connection:') };
        await change(clicked, at('end-problem'), () => data('presences', parameters, 'DELETE'), 'Ended');
    }
}

/** Sends an operator's change. Its error stays beside the form until the next change. */
async function change(clicked, problem, send, doneText) {
    enable(clicked, false);
    show(problem, null);
    try {
        await send();
        setText(clicked, doneText);
    } catch (error) {
        show(problem, failureText(error));
        problem.scrollIntoView({ block: 'nearest' });
    }

    enable(clicked, true);
    refresh();
}

/** In the past tense, because the text stays after its cause has passed. */
function failureText(error) {
    if (error instanceof UnreachableError) {
        return 'The server did not respond, so the change may not have been made.';
    }

    return error.needsKey ? 'Nothing was changed, because the key was missing or wrong.' : error.message;
}

/** Loads everything now, and then every POLL_MS. It replaces a refresh that is under way. */
async function refresh() {
    const own = ++refreshes;
    clearTimeout(timer);
    if (document.hidden) {
        return;
    }

    // The answer to a replaced refresh may be about another selection or key, so that refresh never continues.
    const load = (path, parameters) => data(path, parameters).finally(() => own === refreshes || new Promise(() => {}));
    try {
        const cluster = await load('nodes');
        keyPrompt.close();
        document.querySelector('main').hidden = false;
        showNodes(cluster);
        await Promise.all([
            showRooms(load).catch(showRejection('rooms')),
            showPresences(load).catch(showRejection('presences')),
            showBans(load).catch(showRejection('bans')),
        ]);
        refreshedAt = new Date();
        showSummary(summaryOf(cluster), false);
    } catch (error) {
        showFailure(error);
    }

    timer = setTimeout(refresh, POLL_MS);
}

/** A rejected input concerns one section. Any other failure means that the page is out of date. */
const showRejection = id => error => {
    if (!error.isRejection || error.needsKey) {
        throw error;
    }

    at(id).replaceChildren();
    setText(at(`${id}-note`), error.message);
};

function showFailure(error) {
    if (error.needsKey) {
        document.querySelector('main').hidden = true;
        keyPrompt.ask();
        showSummary('', false);
    } else {
        const since = refreshedAt ? `Out of date since ${refreshedAt.toLocaleTimeString()}. ` : '';
        showSummary(`${since}${error.message} Retrying…`, true);
    }
}

function showSummary(text, isStale) {
    setText(at('summary'), text);
    document.body.classList.toggle('stale', isStale);
}

function showSelection() {
    shown = Object.fromEntries([...new URLSearchParams(location.hash.slice(1))].filter(([, value]) => value !== ''));
    at('user').value = shown.key ?? shown.search ?? '';
    at('inspection').hidden = at('end-problem').hidden = true;
    if (at('presences').contains(document.activeElement)) {
        at('who-title').focus();
    }

    refresh();
}

function trimmed(id) {
    at(id).value = at(id).value.trim();
    return at(id).value;
}

function onSubmit(id, act) {
    at(id).addEventListener('submit', event => {
        event.preventDefault();
        act(at(id).querySelector('button'));
    });
}

onSubmit('find', () => (location.hash = new URLSearchParams({ search: trimmed('user') })));
onSubmit('ban', clicked => isEnabled(clicked) && changeBans(clicked, sendBan, 'Ban'));
at('ban-key').addEventListener('input', () => (chosenKey = undefined));
for (const [id, step] of [['previous', -PAGE_SIZE], ['next', PAGE_SIZE]]) {
    at(id).addEventListener('click', () => {
        if (isEnabled(at(id))) {
            location.hash = new URLSearchParams({ ...shown, offset: Math.max(0, Number(shown.offset ?? 0) + step) });
        }
    });
}

at('prefix').addEventListener('input', refresh);
at('more').addEventListener('click', () => {
    rooms += PAGE_SIZE;
    refresh();
});
document.addEventListener('visibilitychange', refresh);
addEventListener('hashchange', showSelection);
showSelection();
