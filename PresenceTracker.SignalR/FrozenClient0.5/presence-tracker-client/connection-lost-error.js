/**
 * The client is not connected, or the connection was lost before the server responded. Joins and updates are repeated on the next
 * connection; messages are not.
 */
export class ConnectionLostError extends Error {
    name = "ConnectionLostError";
}
