// The shared ticket: the four custom elements in one room, beside their HTML.

import { configure } from '../lib/presence-tracker-client/elements.js';
import { show } from '../rooms/dom.js';
import { apiKey } from '../rooms/http.js';
import { KeyPrompt } from '../rooms/key-prompt.js';
import { getReadiness, hasUserToken, hubToken, negotiate, pollWhileVisible, problemText, tokenProblemOf } from './api.js';
import { hideNotice, showNotice } from './notice.js';

const DEFAULT_URL = 'http://127.0.0.1:5000';
const IS_LOCAL = /^http:\/\/(localhost|127\.0\.0\.1)(:|$)/.test(location.origin);

// The elements keep their drawing for this long during a reconnect.
const OUTAGE_MS = 3000;

const CHOOSE_USER = `<script>
  // Each window is another user, unless its URL has ?name=ann.
  const guest = "guest " + Math.random().toString(36).slice(2, 8);
  document.querySelector("presence-avatars").user =
    new URLSearchParams(location.search).get("name") || guest;
</script>`;

const byId = id => document.getElementById(id);
const parameters = new URLSearchParams(location.search);
const room = parameters.get('room') || 'lobby';
const name = parameters.get('name') || 'ann';
const keyPrompt = new KeyPrompt('API key or user token', () => location.reload());

/** Returns a template, in which the elements are inert. Without a user, they join as the user of the token, or of a script. */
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
    const html = createTicket().innerHTML.replace(/ (join|anchored)=""/g, ' $1');
    byId('source').textContent = `${script}\n${html}${needsToken ? '' : CHOOSE_USER}`;
    byId('try-it').hidden = needsToken || !IS_LOCAL;
    byId('token-note').hidden = !needsToken;
}

/** The command that starts a server at this page's address, for pages that are opened from a file. */
function showCommand() {
    const pathBase = new URL('.', location.href).pathname.slice(0, -1);
    const options = [
        location.origin.replace('localhost', '127.0.0.1') !== DEFAULT_URL && `--urls ${location.origin}`,
        pathBase && `--path-base ${pathBase}`,
        '--allowed-origins "file://,null"',
    ];
    byId('command').textContent = `dotnet run --project PresenceTracker.Host -- ${options.filter(Boolean).join(' ')}`;
}

const firstFailed = () => [...byId('ticket').querySelectorAll('[topic]')].find(element => element.error);

let shownFailure;
let outage;
let problem;
let silence;

const showBanner = () => show(byId('problem'), problem ?? silence);

// Only a timeout counts. The elements notice any other failure, and hide a short reconnect.
async function checkForSilence() {
    silence = await getReadiness().then(() => null, error => (error.cause?.name === 'TimeoutError' ? error.message : null));
    showBanner();
}

async function showProblem() {
    // Each element reports the same failure, so only the first report is handled.
    const failure = firstFailed()?.error;
    if (failure?.message === shownFailure?.message) {
        return;
    }

    shownFailure = failure;
    if (failure?.code === 'Disconnected') {
        // After a kick, the elements reconnect and join again by themselves.
        const isKick = firstFailed().state === 'disconnected';
        showNotice(isKick ? 'An operator has disconnected you.' : 'Your presence was ended. Reload the page to join again.', failure);
    } else if (failure?.code === 'Banned') {
        hideNotice();
    }

    // Only an ordinary request returns the node's reason for rejecting a connection.
    outage = failure && (outage ?? new Promise(resolve => setTimeout(resolve, OUTAGE_MS)));
    const error = failure && await negotiate().then(() => failure, cause => cause);

    // A short reconnect is not worth a banner, which would move the page.
    if (firstFailed()?.state === 'disconnected' && !error?.isRejection) {
        await outage;
    }

    if (failure !== shownFailure) {
        return;
    }

    const needsKey = error?.needsKey || error?.code === 'Unauthenticated';
    problem = error && !needsKey ? problemText(error) : null;
    showBanner();
    if (needsKey) {
        showSource(true);
        keyPrompt.ask(tokenProblemOf(error));
    } else if (!error) {
        keyPrompt.close();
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
    location.search = new URLSearchParams({ room: byId('room').value.trim(), name: byId('name').value.trim() });
});
byId('copy').addEventListener('click', copySource);
byId('ticket').addEventListener('presence-change', showProblem);

const other = name === 'bob' ? 'ann' : 'bob';
byId('other').textContent = `Open this ticket as ${other}`;
byId('other').href = `?${new URLSearchParams({ room, name: other })}`;
byId('back').search = new URLSearchParams({ room });
byId('invitation').hidden = byId('name-field').hidden = hasUserToken();
byId('room').value = room;
byId('name').value = name;
keyPrompt.close();
showSource(apiKey.value !== '');
showCommand();

configure({ getToken: apiKey.value ? hubToken : undefined });
byId('ticket').append(createTicket(hasUserToken() ? undefined : name).content);
document.querySelector('main').hidden = false;
pollWhileVisible(checkForSilence);
