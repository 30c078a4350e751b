// The example blog with an inspector, in Chromium. tests/python/hosts/test_inspector_page.py starts it.
import assert from "node:assert/strict"
import {as, runCases} from "./inspector_cases.mjs"

/** @type {(path: string, token?: string, body?: object) => Promise<any>} */
async function post(path, token, body = {}) {
    const headers = {"content-type": "application/json", authorization: token ? `Token ${token}` : ""}
    const answer = await fetch(new URL(`/api${path}`, process.env.INSPECTOR_URL),
        {method: "POST", headers, body: JSON.stringify(body)})
    assert.ok(answer.ok, path)
    return answer.json()
}

as("write", "the other comments stay when a user is erased", "jobs", async (user) => {
    for (const username of ["ada", "bob"]) {
        const {user: {token}} = await post("/users", "", {user: {username, email: username, password: "pw"}})
        await post("/articles", token, {article: {title: username, description: "", body: ""}})
        await post("/articles/ada/comments", token, {comment: {body: `by ${username}`}})
    }
    await user.go("objects/main/User")
    for (const text of ["bob", "Erase", "Yes, erase it"]) await user.press(text)
    await user.sees(".objects tbody th a", "ada")
    const {comments} = await user.page.run("fetch('/api/articles/ada/comments').then((answer) => answer.json())")
    assert.deepEqual(comments.map(({body}) => body), ["by ada"])
})

runCases("the blog")
