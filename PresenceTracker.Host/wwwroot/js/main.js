// The page: one room, the user's own presence in it, and the cluster.

import { apiKey, getNodes, getReadiness, UnreachableError, userOfToken } from './api.js';
import { ClusterView } from './cluster-view.js';
import { deviceName } from './device.js';
import { LogView } from './log-view.js';
import { OwnPresence } from './own-presence.js';
import { show } from './painting.js';
import { PeopleView } from './people-view.js';
import { RoomStream } from './room-stream.js';
import { Roster } from './roster.js';
import { metaOfStatus } from './status.js';

const POLL_GAP_MS = 1000;
const UNAUTHORIZED = 401;

const byId = id => document.getElementById(id);
const log = new LogView();
const people = new PeopleView();
const cluster = new ClusterView((address, state, isRestarted) =>
    log.note(`node-${state}`, address, isRestarted ? `is ${state} after a restart` : `is ${state}`));

let room = null;
let own = null;
let isAnswering = true;
let hasStream = true;
let hasHub = true;

/** The room that is shown. Its roster outlives the stream, so that the changes during a reconnect can be counted. */
class Room {
    roster = null;
    #stream = null;

    constructor(topic) {
        this.topic = topic;
        this.resume();
    }

    /** Opens the stream if it is closed. A hidden page waits until it is visible. */
    resume() {
        if (document.hidden) {
            return;
        }

        this.#stream ??= new RoomStream(this.topic, {
            state: state => this.#stateCame(state),
            diff: diff => this.#diffCame(diff),
            lost: () => connectionIs({ hasStream: false }),
            returning: () => own?.returned(),
            refused: error => {
                this.#stream = null;
                connectionIs({ hasStream: true });
                showProblem(error);
            },
        });
    }

    pause() {
        this.#stream?.close();
        this.#stream = null;
    }

    #stateCame(state) {
        const isFirst = this.roster === null;
        this.roster ??= new Roster();
        const { joined, left } = this.roster.replace(state);
        if (!isFirst && joined + left > 0) {
            log.note('caught-up', 'While disconnected', `${joined} joined, ${left} left`);
        }

        connectionIs({ hasStream: true });
        people.showRoster(this.roster);
    }

    #diffCame(diff) {
        for (const change of this.roster.apply(diff)) {
            log.change(change);
            people.touch(change.key);
        }

        people.changed();
    }
}

function watch(topic) {
    if (room?.topic !== topic) {
        room?.pause();
        people.showRoster(null);
        room = new Room(topic);
    } else {
        // The stream may have been rejected before the user entered the API key or a token.
        room.resume();
    }

    byId('room-title').textContent = topic;
    document.title = `${topic} · PresenceTracker`;
    showButton();
}

async function join(topic, name) {
    watch(topic);
    const meta = { name, device: deviceName(navigator.userAgent), ...chosenStatus() };

    // Set before the node responds, to prevent a second join. The URL is unchanged until then, so a reload still joins.
    own = new OwnPresence(topic, name, meta, {
        connection: isConnected => connectionIs({ hasHub: isConnected }),
        problem: showProblem,
        removed,
    });
    showJoining(true);
    try {
        await own.join();
        localStorage.setItem('name', name);
    } catch (error) {
        own = null;
        throw error;
    } finally {
        showJoining(false);
    }

    showOwn();
}

async function leave() {
    const left = own;
    own = null;
    showOwn();
    await left?.leave();
}

/** An operator has ended the presence but not its connection. */
async function removed() {
    await leave();
    byId('name').focus();
    showProblem(new Error(`Your presence in ${room.topic} was ended. You can join again.`));
}

function showOwn() {
    byId('join').hidden = own !== null;
    byId('own').hidden = own === null;
    byId('own-name').textContent = own?.key ?? '';
    byId('own-device').textContent = own ? `on ${own.meta.device}` : '';
    people.showOwn(own?.key ?? null);
    const parameters = new URLSearchParams({ room: room.topic, ...(own ? { name: own.key } : {}) });
    history.replaceState(null, '', `?${parameters}`);
    byId('ticket-link').search = parameters;
}

/** Uses aria-disabled, because a disabled button loses the keyboard focus that a rejected user needs to try again. */
function showJoining(isJoining) {
    byId('submit').setAttribute('aria-disabled', isJoining);
}

function showProblem(error) {
    show(byId('problem'), error?.message);
    if (error?.status === UNAUTHORIZED) {
        byId('api-key-field').hidden = false;
        byId('api-key').focus();
    }
}

/** Runs a user action, and shows its error if it fails. */
async function attempt(action) {
    showProblem(null);
    try {
        await action();
    } catch (error) {
        showProblem(error);
    }
}

function connectionIs(known) {
    ({ isAnswering = isAnswering, hasStream = hasStream, hasHub = hasHub } = known);
    const isConnected = isAnswering && hasStream && hasHub;
    show(byId('connection'), isConnected ? null : `Disconnected from ${location.host}. This page may be out of date. Reconnecting…`);
    document.body.classList.toggle('stale', !isConnected);
    cluster.showStale(!isAnswering);
}

async function poll() {
    try {
        const [nodes, readiness] = await Promise.all([getNodes().catch(hideCluster), getReadiness()]);
        connectionIs({ isAnswering: true });
        if (nodes) {
            cluster.show(nodes);
        }

        showHealth(readiness.ready ? 'ready' : ['not ready', readiness.reason].filter(Boolean).join(': '), readiness.ready);
    } catch (error) {
        connectionIs({ isAnswering: !(error instanceof UnreachableError) });
        showHealth(error instanceof UnreachableError ? 'no response' : error.message, false);
    }
}

/** If the node has credentials, only the API key can read the nodes. */
function hideCluster(error) {
    if (error.status !== UNAUTHORIZED) {
        throw error;
    }

    byId('cluster-summary').textContent = 'Requires the API key';
}

function showHealth(text, isGood) {
    const health = byId('health');
    if (health.textContent !== text) {
        health.textContent = text;
    }

    health.classList.toggle('good', isGood);
    health.classList.toggle('bad', !isGood);
}

async function pollForever() {
    for (; ;) {
        if (!document.hidden) {
            await poll();
        }

        await new Promise(resolve => setTimeout(resolve, POLL_GAP_MS));
    }
}

const chosenStatus = () => metaOfStatus(byId('status').querySelector('input:checked').value);

/** Without a name, the button switches to the room without joining it. */
function showButton() {
    const isOther = byId('room').value.trim() !== room.topic;
    byId('submit').textContent = isOther && !byId('name').value.trim() ? 'Watch' : 'Join';
}

// Runs first, so that every page assigns the same colors to the nodes.
await poll();

byId('join').addEventListener('submit', event => {
    event.preventDefault();
    if (own !== null) {
        return;
    }

    apiKey.value = byId('api-key').value.trim();
    byId('name').value = userOfToken(apiKey.value) ?? byId('name').value;
    const topic = byId('room').value.trim();
    const name = byId('name').value.trim();
    if (name) {
        attempt(() => join(topic, name));
    } else if (topic === room.topic) {
        attempt(() => watch(topic));
        byId('name').focus();
    } else {
        attempt(() => {
            watch(topic);
            showOwn();
        });
    }
});

byId('join').addEventListener('input', showButton);
byId('leave').addEventListener('click', () => attempt(leave).then(() => byId('name').focus()));
byId('status').addEventListener('change', () => attempt(() => own?.update({ ...own.meta, ...chosenStatus() })));

// A hidden tab keeps its presence but closes its stream, because browsers allow only six connections per site.
document.addEventListener('visibilitychange', () => {
    if (document.hidden) {
        room.pause();
    } else {
        room.resume();
        own?.connectNow();
    }
});

const parameters = new URLSearchParams(location.search);
byId('room').value = parameters.get('room') || byId('room').value;
byId('name').value = parameters.get('name') ?? localStorage.getItem('name') ?? '';
byId('api-key').value = apiKey.value;
byId('ticket-link').search = parameters;
watch(byId('room').value);
if (parameters.get('name')) {
    attempt(() => join(room.topic, parameters.get('name')));
}

pollForever();
