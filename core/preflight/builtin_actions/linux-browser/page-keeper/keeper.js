// Keeps the kiosk's page on the screen. docs/guides/browser-kiosk.md has the rules.
//
// Every few seconds, it looks at the front tab of each window, repairs it, and reports its health.
// Then comes the idle return or the refresh, if one is due. A repair needs evidence of a fault, so
// a page that it cannot inspect is left alone. Its settings come from host.sh, which also writes
// the log: without that script it does nothing, and so hides nothing.
//
// Keep the worker in this one file, since name-worker.sh goes by its checksum.

const LOOK_S = 2; // between two looks, and for a page to answer
const RETRY_S = 10; // between two tries of the start page, and for its server to answer
const ALIVE_S = 10; // between two signs of life. The launcher restarts a browser whose signs stop
const HANG_LOOKS = 10; // without an answer: about 40 seconds
const BUSY_LOOKS = 7; // of those. Even a hanging process sleeps while its garbage is collected
const ENLARGE_TRIES = 3;
const INPUT_S = 15; // the shortest time for which Chromium can tell whether the desktop had input
const QUIET_S = 180; // after a touch, until the visitor has gone, unless idle_minutes says otherwise

const BLOCKED = "net::ERR_BLOCKED_BY_ADMINISTRATOR";
const WAITING_PAGE = chrome.runtime.getURL("waiting.html");

let startPages; // "url", then "next_urls"
let idleS;
let refreshS;
let kiosk; // the settings of linux-kiosk, or null on a desktop
let usedAt = null; // null while nobody has touched the start page
const tabs = new Map(); // what we remember of each tab, by its ID
const enlargements = new Map(); // the tries so far, by the ID of a window that is too small

// This part outlives the worker, which Chromium may end at any time.
const session = {
  turn: 0, // the index of the current start page
  tabUrls: null, // the addresses of the tabs that "args" has opened, by their IDs
  windowState: null, // as it was with the first page
  health: "awaited", // the last report
  isTouched: false,
};
const save = (changes) => chrome.storage.session.set(Object.assign(session, changes));

const clock = () => performance.now() / 1000; // a kiosk's date may jump
const sleep = (seconds, value) => new Promise((done) => setTimeout(done, seconds * 1000, value));
const askHost = (request) => chrome.runtime.sendNativeMessage("preflight.page_keeper", { request });
const log = (text) => askHost(`log ${text}`);

function memoryOf(tabId) {
  if (!tabs.has(tabId)) tabs.set(tabId, { aliveAt: clock(), triedAt: -Infinity, repeatAt: Infinity, busy: [] });
  return tabs.get(tabId);
}

// --- The start page

// Complete an address as the browser's command line does. One that is malformed gives null.
function toUrl(text) {
  if (text.startsWith("/")) return new URL(`file://${text}`);
  try {
    return new URL(/^[a-z][a-z+-]*:(?!\d)/i.test(text) ? text : `http://${text}`);
  } catch {
    return null;
  }
}

const startPageOf = (tab) => new URL(session.tabUrls[tab.id] ?? startPages[session.turn]);

// Return an address without its login and its #fragment.
const plain = (url) => Object.assign(new URL(url), { username: "", password: "", hash: "" }).href;

// Return a page's status, which is Infinity without an answer, and its address after any redirects.
async function fetchPage(url) {
  const headers = { Accept: "text/html,*/*" }; // some servers answer a script differently
  const signal = AbortSignal.timeout(RETRY_S * 1000);
  try {
    const answer = await fetch(plain(url), { cache: "no-store", credentials: "include", headers, signal });
    await answer.body?.cancel(); // it may be a film
    return answer;
  } catch {
    return { status: Infinity };
  }
}

const askServer = async (url) => (url.protocol.startsWith("http") ? fetchPage(url) : { status: 200 });
const isAway = ({ status }) => status >= 500 || status === 404; // as in the middle of a deploy
const isLogin = ({ status }) => status === 401 || status === 407;
const describeFailure = ({ status }) => (status === Infinity ? "no answer" : `status ${status}`);

// Go round the start pages from the given index, and return that of the first which passes the test.
async function findTurn(first, passes) {
  for (let step = 0; step < startPages.length; step++) {
    const turn = (first + step) % startPages.length;
    if (await passes(startPages[turn])) return turn;
  }
  return null;
}

// A discarded tab cannot ask "Leave site?". Discarding may give it a new ID.
async function closeTab(tab) {
  const discarded = await chrome.tabs.discard(tab.id).catch(() => null);
  await chrome.tabs.remove((discarded ?? tab).id);
}

const loadStartPage = (tab) => chrome.tabs.update(tab.id, { url: startPageOf(tab).href });

// Use a new tab. A living page could refuse to leave, or only scroll to the start page's #fragment,
// and a crashed tab would not get the keyboard back.
async function replaceTab(tab, url) {
  const { windowId, index, active } = tab;
  const hasTabs = (await chrome.windows.get(windowId)).type === "normal";
  if (!hasTabs && !kiosk) return chrome.tabs.update(tab.id, { url });
  const created = await (hasTabs ? chrome.tabs.create({ url, windowId, index, active }) : openAppWindow(url));
  passOnAddress(created.id, tab.id);
  await closeTab(tab);
  return created;
}

const replaceWithStartPage = (tab) => replaceTab(tab, startPageOf(tab).href);

function passOnAddress(newId, oldId) {
  const { [oldId]: url, ...others } = session.tabUrls ?? {};
  if (url) save({ tabUrls: { ...others, [newId]: url } });
}

async function listTabs() {
  const all = await chrome.tabs.query({});
  return all.sort((a, b) => a.windowId - b.windowId || a.index - b.index);
}

// The tab of "url" is the first one in the oldest window, after those of "args".
async function findOwnTab() {
  const all = await listTabs();
  return all.find((tab) => !session.tabUrls[tab.id]) ?? all[0];
}

// The browser opens its tabs in the order of its command line, where "url" is last.
async function noteTabsOfArgs(urls) {
  while ((await listTabs()).length === 0) await sleep(LOOK_S);
  const opened = (await listTabs()).slice(0, -1).slice(0, urls.length);
  await save({ tabUrls: Object.fromEntries(opened.map((tab, index) => [tab.id, urls[index].href])) });
}

// --- Faults

// This runs in the page, but has globals of its own. A blank page has no paint entry, so there a
// later look finds out whether the frames that we ask for have come. A hidden page gets no frames.
function describePage() {
  const isParsed = document.readyState !== "loading";
  if (isParsed && !globalThis.preflightFrames) {
    globalThis.preflightFrames = "requested";
    const note = () => Object.assign(globalThis, { preflightFrames: "drawn" });
    requestAnimationFrame(() => requestAnimationFrame(note));
  }
  const isPainted = performance.getEntriesByName("first-contentful-paint").length > 0;
  // A scale rounds the sizes. With --force-device-scale-factor on Wayland, that of the screen is not scaled.
  const spans = (whole, outer, inner) => whole - outer <= 1 || Math.abs(whole / devicePixelRatio - inner) <= 1;
  return {
    state: "shown",
    isParsed,
    isDrawn: isPainted || globalThis.preflightFrames === "drawn" || (isParsed && document.hidden),
    fillsScreen: spans(screen.width, outerWidth, innerWidth) && spans(screen.height, outerHeight, innerHeight),
    status: performance.getEntriesByType("navigation")[0]?.responseStatus,
    offlineOrigin: navigator.serviceWorker?.controller ? location.origin : null,
  };
}

const hasCrashed = (tab) => tab.status === "unloaded" && !tab.discarded;

// The state is "shown", "crashed", "silent", "error" for the browser's own error page, or "unknown".
async function inspect(tab) {
  if (hasCrashed(tab)) return { state: "crashed" };
  const script = { target: { tabId: tab.id }, func: describePage, injectImmediately: true };
  const answer = chrome.scripting.executeScript(script).then(
    ([frame]) => frame?.result ?? { state: "unknown" },
    // webNavigation's errorOccurred would also be true for a working page that began a download.
    (error) => ({ state: error.message.includes("showing error page") ? "error" : "unknown" }),
  );
  const memory = memoryOf(tab.id);
  answer.then(() => {
    memory.busy = []; // a page that answers late is slow, but does not hang
  });
  const page = await Promise.race([answer, sleep(LOOK_S, { state: "silent" })]);
  if (page.state !== "unknown") return page;
  // Our script also fails if the page's process ends meanwhile, as after we have killed it.
  const current = await chrome.tabs.get(tab.id).catch(() => tab);
  return hasCrashed(current) ? { state: "crashed" } : page;
}

// A page is also silent during a dialog or a slow load, but then its process sleeps. Return the
// process that has been busy for all of the silence, if there is one.
async function findHungProcess(memory) {
  const { pids } = await askHost("busy");
  memory.busy = [...memory.busy, pids].slice(-HANG_LOOKS);
  if (memory.busy.length < HANG_LOOKS) return undefined;
  return pids.find((pid) => memory.busy.filter((busy) => busy.includes(pid)).length >= BUSY_LOOKS);
}

// Whether a silent page's process sleeps now, and has done so more often than a hanging one may.
function isAsleep({ busy }) {
  const idleLooks = busy.filter((pids) => pids.length === 0).length;
  return idleLooks > HANG_LOOKS - BUSY_LOOKS && busy.at(-1).length === 0;
}

// Whether the tab's last load was of its start page, or of the address to which that redirects. We
// know of no load if it began before this worker had started.
function isAtStartPage(tab, answer) {
  const { requested } = memoryOf(tab.id);
  return !requested || [plain(startPageOf(tab)), answer?.url].includes(plain(requested));
}

// Each of the next four judges a failed page: its cause, whether it is ill health, and whether to
// load the start page now.

// The browser also uses its error page behind a login prompt, and for a 404 without a body. The
// error is missing if the page failed before this worker had started.
async function judgeErrorPage(tab) {
  const { error } = memoryOf(tab.id);
  if (/INVALID_AUTH_CREDENTIALS|PROXY_AUTH_REQUESTED/.test(error)) return judgeLoginPrompt(tab);
  if (error && error !== "net::ERR_HTTP_RESPONSE_CODE_FAILURE") {
    const blockedHost = kiosk && error === BLOCKED && new URL(tab.url).hostname;
    const cause = blockedHost ? `a blocked address: add ${blockedHost} to allowed_urls` : error;
    return { cause, isIll: isAtStartPage(tab), shouldLoad: true };
  }
  const answer = await askServer(startPageOf(tab));
  if (isLogin(answer) && !error) return judgeLoginPrompt(tab);
  const { status } = answer;
  return {
    cause: status >= 400 ? describeFailure(answer) : (error ?? "an error"),
    isIll: isAtStartPage(tab, answer),
    shouldLoad: status < 400 || status >= 500 || isLogin(answer),
  };
}

// A prompt is for a person to answer, unless the kiosk has a login of its own for the start page.
async function judgeLoginPrompt(tab) {
  if (!(await findLogin(tab.url))) return {};
  const answer = await askServer(startPageOf(tab));
  if (!isAtStartPage(tab, answer) || answer.status === 407) return {};
  const cause = answer.status === 401 || answer.status < 400 ? "a refused login" : describeFailure(answer);
  return { cause, isIll: true, shouldLoad: answer.status < 400 };
}

// A 5xx with a body may be a service worker's offline page, so it stays until there is a better one.
async function judgeServerError(tab, page) {
  const answer = await askServer(startPageOf(tab));
  const isIll = !page.offlineOrigin && (isAway(answer) || isAtStartPage(tab, answer));
  return { cause: `status ${page.status}`, isIll, shouldLoad: !isAway(answer) };
}

// A 4xx with a body may be a working app, or the answer to a form that a visitor is still filling in.
async function judgeClientError(tab, page) {
  const answer = await askServer(startPageOf(tab));
  if (!isAtStartPage(tab, answer)) return {};
  const memory = memoryOf(tab.id);
  memory.wasRefused ||= answer.status >= 400; // then it was no form
  const shouldLoad = answer.status < 400 && (memory.wasRefused || isQuiet());
  return { cause: `status ${page.status}`, isIll: Boolean(kiosk) && answer.status >= 400, shouldLoad };
}

// Close a tab that a page has opened, since a second start page would play behind the first.
async function repair(tab, showStartPage) {
  const own = await findOwnTab();
  const { type } = await chrome.windows.get(tab.windowId);
  const isOurs = tab.id === own.id || session.tabUrls[tab.id];
  const wasOpened = !isOurs && (tab.openerTabId !== undefined || type === "popup");
  await (wasOpened ? closeTab(tab) : showStartPage(tab));
}

async function repairCrash(tab, memory) {
  const cause = memory.wasKilled ? "hung" : "crashed";
  await askHost(`crash ${Math.floor(clock() - memory.aliveAt)} ${cause}`);
  tabs.delete(tab.id);
  await repair(tab, replaceWithStartPage);
}

async function repairError(tab, page, memory) {
  if (tab.pendingUrl || clock() - memory.triedAt < RETRY_S) return;
  memory.triedAt = clock();
  const isOwnPage = page.state === "shown";
  const judgeOwnPage = page.status >= 500 ? judgeServerError : judgeClientError;
  memory.failure = await (isOwnPage ? judgeOwnPage(tab, page) : judgeErrorPage(tab));
  const { cause, isIll, shouldLoad } = memory.failure;

  if ((isIll || shouldLoad) && cause !== memory.loggedCause) {
    memory.loggedCause = cause;
    await log(`the page failed with ${cause}: trying the start page`);
  }
  if (!shouldLoad) return;
  // While we asked the server, the page or the browser may have tried again.
  const current = await chrome.tabs.get(tab.id);
  if (current.pendingUrl || !hasFailed(await inspect(current))) return;
  await repair(tab, isOwnPage ? replaceWithStartPage : loadStartPage);
}

const hasFailed = (page) => page.state === "error" || (page.status >= 400 && !isLogin(page));

async function keepPage(tab, page, memory) {
  if (page.state === "crashed") return repairCrash(tab, memory);
  if (page.state === "silent") {
    // A new tab could be given the same process. So kill that, and let the next look find a crash.
    const pid = await findHungProcess(memory);
    if (pid) await askHost(`kill ${pid}`);
    memory.wasKilled ||= Boolean(pid);
    return;
  }
  Object.assign(memory, { aliveAt: clock(), wasKilled: false });
  if (kiosk && isBlockedLink(tab, page, memory)) await leaveBlockedLink(tab);
  else if (hasFailed(page)) await repairError(tab, page, memory);
  else if (page.state === "shown") Object.assign(memory, { loggedCause: null, failure: null, wasRefused: false });
}

// A window can keep its small size in full screen: a pop-up, or one that opened while the monitor
// slept. Asking again cures that. Where it does not, the window must not flicker for ever.
async function keepSize(windowId, page) {
  if (page.fillsScreen) return enlargements.delete(windowId);
  const tries = enlargements.get(windowId) ?? 0;
  if (tries >= ENLARGE_TRIES || (await chrome.windows.get(windowId)).state !== "fullscreen") return;
  if ((await askHost("monitors")).areOff) return; // it cannot work yet, so keep the tries for the morning
  enlargements.set(windowId, tries + 1);
  await log("the window does not fill the screen: enlarging it");
  await chrome.windows.update(windowId, { state: "normal" });
  await chrome.windows.update(windowId, { state: "fullscreen" });
}

// --- Health

// Return "shown", "failed CAUSE", or null if this look says nothing new. Before the first of those,
// it is "loading", or "awaited" for a page that we cannot ask, such as one behind its own dialog.
async function judgeHealth(tab, page, { failure }) {
  if (hasFailed(page)) {
    if (failure?.isIll) return `failed ${failure.cause}`;
    if (!failure || failure.shouldLoad) return null;
    if (page.state === "error") return "shown"; // a login prompt, or a visitor's dead link
  }
  // Chromium opens this page if it rejects the address on its command line.
  if (/^chrome:..new-?tab/.test(tab.url) && session.health !== "shown") return "failed url is no complete address";
  if (tab.url && page.isDrawn) return "shown";
  // On Wayland, nothing is drawn while the monitor sleeps.
  if (tab.url && page.isParsed && session.health !== "shown" && (await askHost("monitors")).areOff) return "shown";
  if (page.state === "unknown" && tab.status === "complete" && !failure) return "shown";
  if (session.health !== "awaited" && session.health !== "loading") return null;
  return tab.url && page.state !== "shown" ? "awaited" : "loading";
}

async function reportHealth(tab, health) {
  if (!health || health === session.health) return;
  await askHost(`page ${health}`);
  if (health === "shown") session.windowState ??= (await chrome.windows.get(tab.windowId)).state;
  await save({ health });
}

// --- Visitors

const isQuiet = () => usedAt === null || clock() - usedAt >= (idleS || QUIET_S);

function setUsedAt(time) {
  usedAt = time;
  session.isTouched = time !== null;
  chrome.storage.session.set({ isTouched: session.isTouched }); // the rest may not have been read yet
  if (kiosk?.forget_visitors) chrome.storage.local.set({ mustForget: session.isTouched }); // even after a power cut
}

async function askFrames(tab, func) {
  const script = { target: { tabId: tab.id, allFrames: true }, func, injectImmediately: true };
  const frames = await Promise.race([chrome.scripting.executeScript(script).catch(() => []), sleep(LOOK_S, [])]);
  return frames.map((frame) => frame.result);
}

// The manifest covers only the pages that load after this extension has.
async function listenInOpenPages() {
  for (const tab of await listTabs()) {
    const script = { target: { tabId: tab.id, allFrames: true }, files: ["touches.js"] };
    chrome.scripting.executeScript(script).catch(console.warn); // a slow page must not hold us up
  }
}

// touches.js is blind in a PDF, a dialog and the browser's own pages. Only there do we ask the
// desktop, which may take a film for a visitor, and takes the sign-in for one.
async function hasUnseenInput(tab, page) {
  const isActive = (await chrome.idle.queryState(INPUT_S)) === "active";
  if (!isActive || clock() < 2 * INPUT_S) return false;
  if (page.state !== "shown") return usedAt !== null;
  return (await askFrames(tab, () => document.contentType)).includes("application/pdf");
}

// This runs in the page, and tells for each audible player whether it loops.
function listLoops() {
  const players = [...document.querySelectorAll("audio, video")];
  const isAudible = (player) => !player.paused && !player.muted && player.volume > 0;
  // A film without a sound track is not what we hear.
  return players.filter((player) => isAudible(player) && player.webkitAudioDecodedByteCount !== 0).map(({ loop }) => loop);
}

async function isVisitorListening(tab) {
  if (usedAt === null || !tab.audible) return false;
  const loops = (await askFrames(tab, listLoops)).flat();
  return !loops.includes(true) || loops.includes(false);
}

// Chromium stores a zoom for each host, and we can set it only while a tab shows that host. So we
// keep the earlier zoom in the profile, and put it back when the host appears after the visit.
const zoomedInThisVisit = new Set();
const zoomKey = ({ url }) => `zoom ${new URL(url).hostname || url}`;
const readZoom = async (key) => (await chrome.storage.local.get(key))[key];

async function noteZoom({ tabId, oldZoomFactor, newZoomFactor }) {
  if (!idleS || oldZoomFactor === newZoomFactor) return;
  const key = zoomKey(await chrome.tabs.get(tabId));
  const earlier = (await readZoom(key)) ?? oldZoomFactor;
  if (Math.abs(earlier - newZoomFactor) < 0.001) return chrome.storage.local.remove(key);
  zoomedInThisVisit.add(key);
  setUsedAt(clock());
  await chrome.storage.local.set({ [key]: earlier });
}

async function restoreZoom(tab) {
  const key = zoomKey(tab);
  const earlier = await readZoom(key);
  if (earlier && !zoomedInThisVisit.has(key)) await chrome.tabs.setZoom(tab.id, earlier);
}

async function restoreWindow(windowId) {
  const { state } = await chrome.windows.get(windowId);
  if (state !== (session.windowState ?? state)) await chrome.windows.update(windowId, { state: session.windowState });
}

// Leave only the start page, as the next visitor should find it.
async function endVisit(own) {
  await log("nobody is using the page: back to the start page");
  const others = (await listTabs()).filter((tab) => tab.id !== own.id);
  const tab = await (kiosk?.forget_visitors ? forgetVisitor(own, others) : replaceWithStartPage(own));
  setUsedAt(null);
  zoomedInThisVisit.clear();
  await Promise.allSettled(others.map(closeTab));
  await (kiosk?.keyboard ? askHost("reset-keyboard") : restoreWindow(own.windowId));
  if (kiosk?.forget_visitors) await leaveWaitingPage(tab);
}

async function returnIfIdle() {
  if (usedAt === null || !isQuiet()) return;
  const own = await findOwnTab();
  if (kiosk?.forget_visitors) return endVisit(own); // even while the server is away
  const { offlineOrigin } = await inspect(own);
  const turn = await findTurn(0, async (url) => url.origin === offlineOrigin || !isAway(await askServer(url)));
  if (turn === null) return sleep(RETRY_S);
  if (!isQuiet()) return; // somebody came while we asked
  await takeTurn(turn);
  if (refreshS) await setRevalidation(true); // a new tab has a cache entry that no refresh renews
  await endVisit(own);
}

// --- Only for linux-kiosk. docs/guides/public-kiosk.md has the rules

// Like the window of --app, an extension's pop-up has no address bar.
const openAppWindow = async (url) => (await chrome.windows.create({ url, type: "popup" })).tabs[0];

// A page's pop-up has one, unless it comes from an app window.
async function hideAddressBar(windowId) {
  if (kiosk.keyboard || (await chrome.windows.get(windowId)).state === "fullscreen") return;
  await chrome.windows.update(windowId, { state: "fullscreen" });
}

// A new tab has no way back. From an app window, it even opens a whole browser, which labwc closes.
async function openInSameWindow({ sourceTabId, tabId, url }) {
  if (url === "about:blank") return; // its opener is about to fill it
  const opened = await chrome.tabs.get(tabId).catch(() => null);
  const itsWindow = opened && (await chrome.windows.get(opened.windowId).catch(() => null));
  if (itsWindow && itsWindow.type !== "normal") return;
  chrome.tabs.remove(tabId).catch(() => {});
  if (/^(https?|file|blob):/.test(url)) await chrome.tabs.update(sourceTabId, { url });
}

// For a scheme such as mailto:, Chromium tells us of no error, and lets us inspect nothing.
function isBlockedLink(tab, page, { error }) {
  if (tab.pendingUrl || !tab.url) return false;
  if (page.state === "unknown") return !/^(https?|file|blob|data|about|chrome-extension):/.test(tab.url);
  return page.state === "error" && error === BLOCKED && !isAtStartPage(tab);
}

async function leaveBlockedLink(tab) {
  await log("a link is blocked: going back");
  await chrome.tabs.goBack(tab.id).catch(() => repair(tab, replaceWithStartPage));
}

// Close all pages first, or they could store their data again. Return the tab that is left.
async function forgetVisitor(own, others) {
  const waiting = await replaceTab(own, WAITING_PAGE);
  await Promise.allSettled(others.map(closeTab));
  const kinds = ["cache", "cacheStorage", "cookies", "fileSystems", "history", "indexedDB", "localStorage", "serviceWorkers"];
  await chrome.browsingData.remove({}, Object.fromEntries(kinds.map((kind) => [kind, true])));
  return waiting;
}

// This runs in the page, and returns its origin if that has neither a service worker nor a cache.
async function originWithoutCopy() {
  const stored = [...(await navigator.serviceWorker.getRegistrations()), ...(await caches.keys())];
  return window === top && stored.length === 0 && !navigator.serviceWorker.controller ? location.origin : null;
}

// A service worker would go on showing its copy of the former site_folder. As above, the site's pages
// close first. The stamp is stored last, so that the next start makes up for an interruption.
async function dropFormerSite(siteStamp) {
  if (!siteStamp || siteStamp === (await chrome.storage.local.get()).siteStamp) return;
  const { origin } = startPages[0];
  // With nothing to remove, a removal could only hit a worker that the new page is just registering.
  const hasNoCopy = (await askFrames(await findOwnTab(), originWithoutCopy)).includes(origin);
  if (hasNoCopy) return chrome.storage.local.set({ siteStamp });
  const ofArgs = (await listTabs()).filter((tab) => session.tabUrls[tab.id]?.startsWith(`${origin}/`));
  const waiting = [];
  for (const tab of [...ofArgs, await findOwnTab()]) waiting.push(await replaceTab(tab, WAITING_PAGE));
  await chrome.browsingData.remove({ origins: [origin] }, { serviceWorkers: true, cacheStorage: true });
  await chrome.storage.local.set({ siteStamp });
  for (const tab of waiting) await replaceWithStartPage(tab);
}

// The waiting page stays until it has emptied the clipboard, and a start page answers.
async function leaveWaitingPage(tab) {
  const turn = await findTurn(0, async (url) => !isAway(await askServer(url)));
  if (turn === null) {
    await reportHealth(tab, "failed its server is away");
    return sleep(RETRY_S);
  }
  if ((await chrome.tabs.get(tab.id)).status === "loading") return;
  await takeTurn(turn);
  await replaceWithStartPage(tab);
}

// A login in a page's address would break its relative fetches, and show in the list of processes.
// So linux-kiosk takes it out, and we give it to that page's server when it asks.
const logins = chrome.webRequest ? askHost("logins").then(({ urls }) => urls.map(toUrl).filter(Boolean)) : [];
const answeredRequests = new Set();

// Two pages of one server may have different logins. Then that of the current start page comes first.
async function findLogin(address) {
  const matches = (await logins).filter(({ origin }) => origin === new URL(address).origin);
  const findFor = (page) => page && matches.find((url) => plain(url) === plain(page));
  return findFor(address) ?? findFor(startPages?.[session.turn]) ?? matches[0];
}

// Unlike decodeURIComponent, this leaves a "%" alone that begins no escape.
const decode = (text) => new URLSearchParams(`=${text.replace(/[+&]/g, encodeURIComponent)}`).get("");

// A second question for one request means that the login was refused.
async function answerLogin({ url, requestId, isProxy }) {
  const login = !isProxy && !answeredRequests.has(requestId) && (await findLogin(url));
  if (!login) return {};
  answeredRequests.add(requestId);
  sleep(60).then(() => answeredRequests.delete(requestId));
  return { authCredentials: { username: decode(login.username), password: decode(login.password) } };
}

// --- The refresh

let refreshAt = Infinity;

function takeTurn(turn) {
  if (refreshS) refreshAt = clock() + refreshS;
  return save({ turn });
}

// Our request has no login, so a page with one in its address may ask for it.
async function answers(url) {
  const answer = await fetchPage(url);
  if (answer.status < 400 || (isLogin(answer) && url.username)) return true;
  await log(`the refresh skips page ${startPages.indexOf(url) + 1}: ${describeFailure(answer)}`);
  return false;
}

// While a refresh loads, the browser asks the server whether its cached copies are current. Unlike
// an emptied cache, that downloads nothing twice. At other times, the copies serve in an outage.
function setRevalidation(isOn) {
  const requestHeaders = [{ header: "Cache-Control", operation: "set", value: "max-age=0" }];
  const resourceTypes = ["main_frame", "sub_frame", "script", "stylesheet", "image", "xmlhttprequest"];
  const rule = { id: 1, action: { type: "modifyHeaders", requestHeaders }, condition: { resourceTypes } };
  return chrome.declarativeNetRequest.updateSessionRules({ removeRuleIds: [1], addRules: isOn ? [rule] : [] });
}

// In the same tab, the old page stays until the new one comes. Untouched, it cannot refuse to leave.
function loadAfresh(tab, page) {
  const url = startPageOf(tab);
  if (page.state !== "shown" || !tab.url) return replaceWithStartPage(tab);
  const wouldOnlyScroll = url.href.includes("#") && plain(url) === plain(tab.url);
  if (!wouldOnlyScroll) return loadStartPage(tab);
  return url.href === tab.url ? chrome.tabs.reload(tab.id) : replaceWithStartPage(tab);
}

async function refreshIfDue() {
  const isUntouched = () => (idleS ? usedAt === null : isQuiet());
  if (clock() < refreshAt || !isUntouched()) return;
  const turn = await findTurn(session.turn + 1, answers);
  if (turn === null) {
    refreshAt = clock() + Math.min(refreshS, RETRY_S);
    return;
  }
  const own = await findOwnTab();
  const page = await inspect(own);
  // A crash or a hang must be counted, so leave it to the next looks.
  const mayHang = page.state === "silent" && !isAsleep(memoryOf(own.id));
  if ((own.active && (page.state === "crashed" || mayHang)) || !isUntouched()) return;
  await takeTurn(turn);
  await setRevalidation(true);
  await (usedAt === null ? loadAfresh(own, page) : endVisit(own));
}

// The permission that a refresh needs can make Chromium lose the loads of its command line, if its
// network process starts slowly. It sends no request and shows no error, so the tab would stay blank
// until the first refresh. A slow server looks the same to us, so we repeat each load only once.
async function planToRepeatFirstLoads() {
  for (const tab of await listTabs()) memoryOf(tab.id).repeatAt = clock() + RETRY_S;
}

// A tab has no address until its first page has begun to arrive.
const isFirstLoadOverdue = (tab) => !tab.url && clock() >= memoryOf(tab.id).repeatAt;

async function repeatFirstLoad(tab) {
  memoryOf(tab.id).repeatAt = Infinity;
  await log("the page has not arrived: loading it once more");
  await replaceWithStartPage(tab);
}

// --- The loop

// The oldest window answers for the browser's health.
async function lookAt(tab, windowNumber) {
  if ((tab.pendingUrl ?? tab.url) === WAITING_PAGE) return leaveWaitingPage(tab);
  if (isFirstLoadOverdue(tab)) return repeatFirstLoad(tab);
  const page = await inspect(tab);
  const memory = memoryOf(tab.id);
  await keepPage(tab, page, memory);
  if (windowNumber === 0) await reportHealth(tab, await judgeHealth(tab, page, memory));
  if (page.isDrawn) await keepSize(tab.windowId, page);
  if (kiosk) await hideAddressBar(tab.windowId);
  if (!idleS && !refreshS) return;
  if ((await hasUnseenInput(tab, page)) || (await isVisitorListening(tab))) setUsedAt(clock());
  if (refreshS && tab.status === "complete") await setRevalidation(false);
  if (idleS) await restoreZoom(tab);
}

async function start() {
  const settings = await askHost("settings");
  const toUrls = (texts) => texts.map(toUrl).filter(Boolean);
  startPages = [new URL(toUrl(settings.url)), ...toUrls(settings.next_urls)];
  idleS = settings.idle_minutes * 60;
  refreshS = settings.refresh_seconds;
  kiosk = settings.kiosk;
  if (kiosk) chrome.downloads.setUiOptions({ enabled: false }); // a blocked download would open a menu
  Object.assign(session, await chrome.storage.session.get());
  if (session.isTouched) usedAt = clock();
  if (kiosk?.forget_visitors && (await chrome.storage.local.get()).mustForget) usedAt ??= -Infinity;
  if (!session.tabUrls) {
    await noteTabsOfArgs(toUrls(settings.tab_urls));
    if (refreshS) await planToRepeatFirstLoads();
    // The first load began before we could answer for it.
    if (await findLogin(startPages[0])) await replaceWithStartPage(await findOwnTab());
  }
  await dropFormerSite(settings.site_stamp).catch((error) => log(`the former site may still show: ${error}`));
  await takeTurn(session.turn);
  await listenInOpenPages();
  await log("the page is being watched");
}

async function run() {
  await start();
  // Not in the loop, which may wait long for a server or a dialog.
  askHost("alive");
  setInterval(askHost, ALIVE_S * 1000, "alive");
  for (;;) {
    // A step fails if its tab closes meanwhile. The next look sees what is there instead.
    await Promise.allSettled((await listTabs()).filter((tab) => tab.active).map(lookAt));
    if (idleS) await returnIfIdle().catch(console.warn);
    await refreshIfDue().catch(console.warn);
    const untilRefresh = refreshAt - clock();
    await sleep(untilRefresh > 0 ? Math.min(LOOK_S, untilRefresh) : LOOK_S);
  }
}

chrome.webNavigation.onBeforeNavigate.addListener(({ tabId, frameId, url }) => {
  if (frameId === 0) memoryOf(tabId).requested = url;
});
chrome.webNavigation.onErrorOccurred.addListener(({ tabId, frameId, error }) => {
  if (frameId === 0 && error !== "net::ERR_ABORTED") memoryOf(tabId).error = error;
});
chrome.webRequest?.onAuthRequired.addListener(
  (request, answer) => void answerLogin(request).then(answer),
  { urls: ["<all_urls>"] },
  ["asyncBlocking"],
);
chrome.webNavigation.onCreatedNavigationTarget.addListener((link) => kiosk && openInSameWindow(link));
chrome.windows.onCreated.addListener(({ id }) => kiosk && hideAddressBar(id));
chrome.tabs.onRemoved.addListener((tabId) => tabs.delete(tabId));
chrome.tabs.onReplaced.addListener((newId, oldId) => {
  tabs.delete(oldId);
  passOnAddress(newId, oldId);
});
// Quick steps must be noted in their order, or the second would count as the earlier zoom.
chrome.tabs.onZoomChange.addListener((change) => navigator.locks.request("zoom", () => noteZoom(change)));
chrome.runtime.onMessage.addListener(() => setUsedAt(clock()));

// Chromium starts a worker only for an event that it listens to. The alarm revives a crashed one.
chrome.runtime.onStartup.addListener(() => {});
chrome.alarms.onAlarm.addListener(() => {});
chrome.alarms.create({ periodInMinutes: 0.25 });
run();
