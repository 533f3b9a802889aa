// The shared ticket: the four custom elements in one room, beside their HTML.

import { configure } from '../lib/presence-tracker-client/elements.js';
import { apiKey, hubToken, negotiate, userOfToken } from './api.js';
import { show } from './painting.js';

const UNAUTHORIZED = 401;

const byId = id => document.getElementById(id);
const parameters = new URLSearchParams(location.search);
const room = parameters.get('room') || 'lobby';
const name = parameters.get('name') || 'ann';
const hasUserToken = userOfToken(apiKey.value) !== undefined;

/** Returns a template, in which the elements are inert. Without a user, they join as the user of the token. */
function createTicket(user) {
    const ticket = byId('template').cloneNode(true);
    ticket.content.querySelectorAll('[topic]').forEach(element => element.setAttribute('topic', room));
    const avatars = ticket.content.querySelector('presence-avatars');
    if (user) {
        avatars.setAttribute('user', user);
    } else {
        avatars.removeAttribute('user');
    }

    return ticket;
}

function showSource(needsToken) {
    const url = new URL('../lib/presence-tracker-client/elements.js', import.meta.url);
    const script = needsToken
        ? `<script type="module">\n  import { configure } from "${url}";\n`
            + '  configure({ getToken: async () => (await fetch("/presence-token")).text() });\n</script>'
        : `<script type="module"\n  src="${url}"></script>`;
    const html = createTicket(needsToken ? undefined : name).innerHTML.replace(/ (join|anchored)=""/g, ' $1');
    byId('source').textContent = `${script}\n${html}`;
    byId('token-note').hidden = byId('api-key-field').hidden = !needsToken;
}

const firstFailed = () => [...byId('ticket').querySelectorAll('[topic]')].find(element => element.error);

let shownFailure;

async function showProblem() {
    // Each element reports the same failure, so only the first report is handled.
    const failure = firstFailed()?.error;
    if (failure?.message === shownFailure?.message) {
        return;
    }

    // Only an ordinary request returns the node's reason for rejecting a connection.
    shownFailure = failure;
    const error = failure && await negotiate().then(() => failure, cause => cause);
    if (failure !== shownFailure) {
        return;
    }

    show(byId('problem'), error?.message);
    if (error?.status === UNAUTHORIZED || error?.code === 'Unauthenticated') {
        showSource(true);
    }
}

async function copySource() {
    // The clipboard needs HTTPS or localhost. Elsewhere, the user copies the selection.
    getSelection().selectAllChildren(byId('source'));
    const isCopied = await navigator.clipboard?.writeText(byId('source').textContent).then(() => true, () => false);
    byId('copy').textContent = isCopied ? 'Copied' : 'Selected';
}

byId('join').addEventListener('submit', event => {
    event.preventDefault();
    apiKey.value = byId('api-key').value.trim();
    location.search = new URLSearchParams({ room: byId('room').value.trim(), name: byId('name').value.trim() });
});
byId('copy').addEventListener('click', copySource);
byId('ticket').addEventListener('presence-change', showProblem);

const other = name === 'bob' ? 'ann' : 'bob';
byId('other').textContent = `Open this ticket as ${other}`;
byId('other').href = `?${new URLSearchParams({ room, name: other })}`;
byId('back').search = new URLSearchParams({ room });
byId('invitation').hidden = byId('name-field').hidden = hasUserToken;
byId('room').value = room;
byId('name').value = name;
byId('api-key').value = apiKey.value;
showSource(apiKey.value !== '');

configure({ getToken: apiKey.value ? hubToken : undefined });
byId('ticket').append(createTicket(hasUserToken ? undefined : name).content);
