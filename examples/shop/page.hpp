// The web page of the shop. It shows all data with textContent, so text from users stays text.
#pragma once

namespace shop {

constexpr char const* page = R"page(<!doctype html><html lang="en"><meta charset="utf-8"><title>Shop</title>
<meta name="viewport" content="width=device-width">
<style>body { font: 1rem/1.6 system-ui; max-width: 36rem; margin: 2rem auto } td { padding-right: 1rem }</style>
<h1>Shop</h1>
<form id="door" hidden>
  <p><label>E-mail <input name="email" type="email" autocomplete="username" required></label>
  <p><label>Password <input name="password" type="password" minlength="8" required></label>
  <p><button value="/log-in">Log in</button> <button value="/sign-up">Sign up</button>
</form>
<main id="inside" hidden>
  <p id="who"></p><table id="goods"></table><p><button id="buy">Order</button></p><ul id="orders"></ul>
</main>
<p id="note" role="status"></p>
<script type="module">
const $ = (id) => document.getElementById(id)
const make = (tag, properties) => Object.assign(document.createElement(tag), properties)
let cart = {}

async function ask(path, body) {
    const answer = await fetch(path, body && {method: "POST", body: JSON.stringify(body)})
    const json = await answer.json()
    if (!answer.ok) throw Object.assign(new Error(json.detail), {status: answer.status})
    return json
}

async function show() {
    const me = await ask("/me").catch((error) => (error.status === 401 ? null : Promise.reject(error)))
    $("door").hidden = !!me, $("inside").hidden = !me
    if (!me) return
    cart = me.cart
    $("who").textContent = me.email
    $("orders").replaceChildren(
        ...Object.entries(me.orders).map(([number, what]) => make("li", {textContent: `Order ${number}: ${what}`})))
    $("goods").replaceChildren(...Object.entries(await ask("/goods")).map(([good, left]) => {
        const row = make("tr"), amount = make("input", {type: "number", min: 0, max: 99, value: cart[good] ?? 0})
        amount.ariaLabel = good
        amount.onchange = () => act(async () => void ({cart} = await ask("/cart", {good, amount: +amount.value})), true)
        for (const cell of [good, `${left} left`, amount]) row.insertCell().append(cell)
        return row
    }))
}

// The request is kept until it has an answer, so a second click or a reload repeats it and orders nothing twice.
async function checkOut() {
    const id = crypto.getRandomValues(new BigUint64Array(1))[0].toString()
    sessionStorage.checkout ??= JSON.stringify({id, cart})
    try {
        const {number} = await ask("/checkout", JSON.parse(sessionStorage.checkout))
        delete sessionStorage.checkout
        return `Thank you. Your order has the number ${number}.`
    } catch (error) {
        if (error.status === 400 || error.status === 409) delete sessionStorage.checkout
        throw error
    }
}

// Actions run one after the other, so an order has the amounts that were typed before it.
let last = Promise.resolve()
function act(action, quiet) {
    last = last.then(action).then((text) => (($("note").textContent = text ?? ""), quiet || show()))
        .catch((error) => ($("note").textContent = error.message))
}

$("door").onsubmit = (event) => {
    event.preventDefault()
    act(async () => void (await ask(event.submitter.value, Object.fromEntries(new FormData($("door"))))))
}
$("buy").onclick = () => act(checkOut)
act(() => "")
</script>)page";

} // namespace shop
