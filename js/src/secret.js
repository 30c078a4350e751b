// Secret: the token that gives access to a gateway, and random strings that nobody can guess.

const secretName = "dunlin token"
let secretInMemory = ""

/**
 * Sets the token of each Gateway that has none of its own. A browser keeps it until the tab is closed.
 * @param {string} secret
 */
export function useToken(secret) {
    try {
        sessionStorage.setItem(secretName, secret)
    } catch {
        secretInMemory = secret // Node.js has no storage, and a sandboxed frame may not use it
    }
}

export function storedSecret() {
    try {
        return secretInMemory || (sessionStorage.getItem(secretName) ?? "")
    } catch {
        return ""
    }
}

/** Returns 32 hex digits. Unlike randomUUID(), this also works in a page without TLS. */
export function randomKey() {
    return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("")
}
