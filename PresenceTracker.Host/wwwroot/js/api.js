// The HTTP API of this node. URLs are relative to the page, so that they work under any path prefix.

import { apiKey, ApiError, request } from '../rooms/http.js';

// The node's PageCredentialMiddleware knows this prefix. The rest is random, because tabs share cookies but not credentials.
const COOKIE_NAME = `presence-credential-${crypto.getRandomValues(new Uint32Array(3)).join('-')}`;
const COOKIE_SECONDS = 20;
const COOKIE_LENGTH_MAX = 4000;
const POLL_GAP_MS = 1000;

// SignalR puts this before the reason for which the node has closed a connection. The node sends "removed" if there is none.
const CLOSE_PREFIX = /^Server returned an error on close: (removed$)?/;

/** The node's reason for closing the connection, which can be empty; undefined for any other error. */
export const closeReasonOf = error => CLOSE_PREFIX.test(error?.message) ? error.message.replace(CLOSE_PREFIX, '') : undefined;

/** The message of a ban can be only the operator's reason, which does not say that it is a ban. */
export function problemText(error) {
    const text = closeReasonOf(error) ?? error.message;
    return error.code === 'Banned' ? `A ban keeps you out: ${text}` : text;
}

/** Whether the credential is a JWT. The page reads none of its claims, because only the node knows which one holds the user ID. */
export const hasUserToken = () => /^eyJ[\w-]*\.[\w-]+\./.test(apiKey.value);

/** Why the node has rejected a user token, such as its expiry; undefined for an API key. */
export const tokenProblemOf = error => (hasUserToken() ? error.problem?.detail : undefined);

/**
 * The token callback for the hub. A WebSocket's token is part of its URL, which proxies log. So the credential goes into a cookie that
 * lasts for one connection attempt, and the token only names that cookie.
 */
export function hubToken() {
    const value = encodeURIComponent(apiKey.value);
    const isLargeUserToken = value.length > COOKIE_LENGTH_MAX && hasUserToken();
    if (!value || isLargeUserToken) {
        return apiKey.value;
    }

    const path = new URL('../hubs/', import.meta.url).pathname;
    const secure = location.protocol === 'https:' ? '; Secure' : '';
    document.cookie = `${COOKIE_NAME}=${value}; Path=${path}; Max-Age=${COOKIE_SECONDS}; SameSite=Strict${secure}`;
    return COOKIE_NAME;
}

/** Null without the API key, if the node has credentials. */
export const getNodes = () => request('api/nodes').catch(error => (error.needsKey ? null : Promise.reject(error)));

/** Whether the node is ready, and if not, why. */
export async function getReadiness() {
    try {
        await request('health/ready');
        return { ready: true };
    } catch (error) {
        if (error instanceof ApiError) {
            return { ready: false, reason: error.problem ? error.message : '' };
        }

        throw error;
    }
}

/** Calls the function repeatedly. A page notices a paused node this way about 10 s before its hub connection does. */
export async function pollWhileVisible(poll) {
    for (; ;) {
        await new Promise(resolve => setTimeout(resolve, POLL_GAP_MS));
        if (!document.hidden) {
            await poll();
        }
    }
}

/** Sends the hub's negotiation request, because a failed WebSocket does not reveal why the node rejected it. */
export const negotiate = () => request('hubs/presence/negotiate?negotiateVersion=1', 'POST');
