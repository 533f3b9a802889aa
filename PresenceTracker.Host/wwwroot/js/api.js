// The HTTP API of this node. URLs are relative to the page, so that they work under any path prefix.

const TIMEOUT_MS = 5000;

// The node's PageCredentialMiddleware knows this prefix. The rest is random, because tabs share cookies but not credentials.
const COOKIE_NAME = `presence-credential-${crypto.getRandomValues(new Uint32Array(3)).join('-')}`;
const COOKIE_SECONDS = 20;
const COOKIE_LENGTH_MAX = 4000;

/** The node rejected the request. The message is the detail of its problem response. */
export class ApiError extends Error {
    constructor(status, problem) {
        super(problem?.detail ?? problem?.title ?? `The request failed with status ${status}.`);
        this.status = status;
        this.problem = problem;
    }
}

/** The node did not respond. */
export class UnreachableError extends Error {
}

/** The API key or a user token. A node that needs neither ignores it. Kept for this tab only. */
export const apiKey = {
    get value() {
        return sessionStorage.getItem('api-key') ?? '';
    },
    set value(key) {
        sessionStorage.setItem('api-key', key);
    },
};

/** The user id in a user token; undefined for an API key. */
export function userOfToken(token) {
    try {
        const payload = atob(token.split('.')[1].replaceAll('-', '+').replaceAll('_', '/'));
        return JSON.parse(new TextDecoder().decode(Uint8Array.from(payload, character => character.charCodeAt(0)))).sub?.toString();
    } catch {
        return undefined;
    }
}

/**
 * The token callback for the hub. A WebSocket's token is part of its URL, which proxies log. So the credential goes into a cookie that
 * lasts for one connection attempt, and the token only names that cookie.
 */
export function hubToken() {
    const value = encodeURIComponent(apiKey.value);
    const isLargeUserToken = value.length > COOKIE_LENGTH_MAX && value.startsWith('eyJ');
    if (!value || isLargeUserToken) {
        return apiKey.value;
    }

    const path = new URL('../hubs/', import.meta.url).pathname;
    const secure = location.protocol === 'https:' ? '; Secure' : '';
    document.cookie = `${COOKIE_NAME}=${value}; Path=${path}; Max-Age=${COOKIE_SECONDS}; SameSite=Strict${secure}`;
    return COOKIE_NAME;
}

export const getNodes = () => getJson('api/nodes');

export const getCount = topic => getJson(`api/topics/-/count?${query({ topic })}`);

/** Whether the node is ready, and if not, why. */
export async function getReadiness() {
    try {
        await send('health/ready');
        return { ready: true };
    } catch (error) {
        if (error instanceof ApiError) {
            return { ready: false, reason: error.problem ? error.message : '' };
        }

        throw error;
    }
}

/** Yields the { name, data } of a topic's events until the stream ends. Uses fetch, because an EventSource cannot send headers. */
export async function* readEvents(topic, signal) {
    const response = await send(`api/topics/-/events?${query({ topic, nodes: true })}`, { signal });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let name = '';
    let unfinished = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
        const lines = chunk.value.split('\n');
        lines[0] = unfinished + lines[0];
        unfinished = lines.pop();

        // The node writes each event's name, and then its JSON on one line.
        for (const line of lines) {
            if (line.startsWith('event:')) {
                name = line.slice('event:'.length).trim();
            } else if (line.startsWith('data:')) {
                yield { name, data: JSON.parse(line.slice('data:'.length)) };
            }
        }
    }
}

/** Sends the hub's negotiation request, because a failed WebSocket does not reveal why the node rejected it. */
export const negotiate = () => send('hubs/presence/negotiate?negotiateVersion=1', { method: 'POST' });

// Names go into the query, with "-" in the path, because browsers and proxies would normalize a name such as "..".
const query = parameters => new URLSearchParams(parameters);

const getJson = async path => (await send(path)).json();

async function send(path, options = {}) {
    const headers = apiKey.value ? { Authorization: `Bearer ${apiKey.value}` } : {};
    let response;
    try {
        response = await fetch(path, { cache: 'no-store', headers, signal: AbortSignal.timeout(TIMEOUT_MS), ...options });
    } catch (error) {
        throw new UnreachableError(`${location.host} is not responding.`, { cause: error });
    }

    if (response.ok) {
        return response;
    }

    const isProblem = response.headers.get('Content-Type')?.startsWith('application/problem+json');
    throw new ApiError(response.status, isProblem ? await response.json() : null);
}
