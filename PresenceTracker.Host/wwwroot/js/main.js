// The page: one room, the user's own presence in it, and the cluster.

import { setText, show } from '../rooms/dom.js';
import { apiKey, UnreachableError } from '../rooms/http.js';
import { KeyPrompt } from '../rooms/key-prompt.js';
import { getNodes, getReadiness, hasUserToken, pollWhileVisible, problemText, tokenProblemOf } from './api.js';
import { ClusterView } from './cluster-view.js';
import { deviceName } from './device.js';
import { LogView } from './log-view.js';
import { hideNotice, showNotice } from './notice.js';
import { PeopleView } from './people-view.js';
import { Room } from './room.js';
import { metaOfStatus } from './status.js';

const byId = id => document.getElementById(id);
const typed = id => byId(id).value.trim();
const chosenStatus = () => byId('status').querySelector('input:checked');

const device = deviceName(navigator.userAgent);
const log = new LogView();
const people = new PeopleView();
const cluster = new ClusterView((address, state, isRestarted) =>
    log.note(`node-${state}`, address, isRestarted ? `is ${state} after a restart` : `is ${state}`));
const keyPrompt = new KeyPrompt('API key or user token', () => {
    const name = room.ownKey;
    open(room.topic);
    if (hasUserToken() || (apiKey.value && name)) {
        join(name);
    }
});

let room = null;
let isAnswering = true;

// The error of the user's last action.
let failure = null;

function open(topic) {
    // Nothing is rendered until the new room is open.
    const previous = room;
    room = null;
    previous?.close();
    log.clear();
    people.clear();
    hideNotice();
    failure = null;
    room = new Room(topic, {
        changed: render,
        identified: userId => (byId('name').value = userId),
        denied: () => log.clear(),
        activity: change => {
            log.change(change);
            people.touch(change.key);
        },
        caughtUp: ({ joined, left }) => log.note('caught-up', 'While disconnected', `${joined} joined, ${left} left`),
        removed: error => showNotice(
            room.isConnected ? `Your presence in ${topic} was ended. You can join again.` : 'An operator has disconnected you.', error),
    });
    render();
}

/** A token's user ID replaces the name. */
async function join(name) {
    const named = hasUserToken() ? {} : { name };
    byId('name').value = room.userId ?? name;
    hideNotice();
    await attempt(async () => {
        await room.join(name, { ...named, device, ...metaOfStatus(chosenStatus().value) });
        localStorage.setItem('name', typed('name'));
    });
}

/** Runs a user action, and shows its error if it fails. */
async function attempt(action) {
    failure = null;
    const done = action().catch(error => (failure = error));
    render();
    await done;
    render();
}

function render() {
    if (room) {
        showConnection();
        showOwn();
        showLocation();
        people.show(room);
    }
}

function showConnection() {
    const { rejection } = room;
    if (rejection?.needsKey) {
        keyPrompt.ask(tokenProblemOf(rejection));
    } else if (room.isConnected) {
        keyPrompt.close();
    }

    if (rejection?.code === 'Banned') {
        hideNotice();
    }

    const isDisconnected = !isAnswering || (room.isOutOfDate && !rejection);
    show(byId('connection'), isDisconnected ? `Disconnected from ${location.host}. This page may be out of date. Reconnecting…`
        : room.isOutOfDate ? 'The list of this room is out of date.' : null);
    const problem = failure ?? (rejection?.needsKey ? null : rejection);
    show(byId('problem'), problem && problemText(problem));
    document.body.classList.toggle('stale', !isAnswering || room.isOutOfDate);
}

function showOwn() {
    const [shown, hidden] = room.isJoined ? [byId('own'), byId('join')] : [byId('join'), byId('own')];
    const hadFocus = hidden.contains(document.activeElement);
    [shown.hidden, hidden.hidden] = [false, true];
    if (hadFocus) {
        (room.isJoined ? chosenStatus() : byId('name')).focus();
    }

    setText(byId('own-name'), room.ownKey ?? '');
    setText(byId('own-device'), `on ${device}`);

    // Without a name, the button switches to the room without joining it.
    setText(byId('submit'), typed('room') !== room.topic && !typed('name') ? 'Watch' : 'Join');

    // Uses aria-disabled, because a disabled button loses the keyboard focus that a rejected user needs to try again.
    byId('submit').setAttribute('aria-disabled', isJoining());
}

const isJoining = () => typed('room') === room.topic && typed('name') === room.ownKey;

/** The URL has the room and the name, so that a reload joins again. */
function showLocation() {
    const search = `?${new URLSearchParams({ room: room.topic, ...(room.ownKey ? { name: room.ownKey } : {}) })}`;
    if (byId('ticket-link').search !== search) {
        byId('ticket-link').search = search;
        history.replaceState(null, '', search);
        setText(byId('room-title'), room.topic);
        document.title = `${room.topic} · PresenceTracker`;
    }
}

async function poll() {
    const wasAnswering = isAnswering;
    try {
        const [nodes, readiness] = await Promise.all([getNodes(), getReadiness()]);
        isAnswering = true;
        cluster.show(nodes);
        showHealth(readiness.ready ? 'ready' : ['not ready', readiness.reason].filter(Boolean).join(': '), readiness.ready);
    } catch (error) {
        isAnswering = false;
        showHealth(error instanceof UnreachableError ? 'no response' : error.message, false);
    }

    cluster.showStale(!isAnswering);
    if (isAnswering !== wasAnswering) {
        room?.connectNow();
        render();
    }
}

function showHealth(text, isGood) {
    const health = byId('health');
    setText(health, text);
    health.classList.toggle('good', isGood);
    health.classList.toggle('bad', !isGood);
}

// Runs first, so that every page assigns the same colors to the nodes.
await poll();

byId('join').addEventListener('submit', event => {
    event.preventDefault();
    byId('room').value = typed('room');
    if (isJoining() || !byId('join').reportValidity()) {
        return;
    }

    if (typed('room') !== room.topic) {
        open(typed('room'));
    } else if (!typed('name')) {
        byId('name').focus();
    }

    // Without a name, the user only watches.
    if (typed('name')) {
        join(typed('name'));
    }

    if (room.rejection?.needsKey) {
        byId('api-key').focus();
    }
});

// Leave replaces Join in the same place, so the second click of a double click would undo the first.
byId('submit').addEventListener('click', event => event.detail > 1 && event.preventDefault());
byId('leave').addEventListener('click', event => event.detail > 1 || attempt(async () => room.leave()));
byId('join').addEventListener('input', () => {
    failure = null;
    render();
});
byId('status').addEventListener('change', () => attempt(() => room.update(metaOfStatus(chosenStatus().value))));

const parameters = new URLSearchParams(location.search);
byId('room').value = parameters.get('room')?.trim() || 'lobby';
byId('name').value = parameters.get('name') ?? localStorage.getItem('name') ?? '';
open(byId('room').value);
if (parameters.get('name')?.trim()) {
    join(typed('name'));
}

pollWhileVisible(poll);
