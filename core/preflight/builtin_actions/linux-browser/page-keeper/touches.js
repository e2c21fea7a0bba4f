// Tells keeper.js of a visitor's input. It runs in every frame, out of reach of the page's scripts.
// It may run twice in one frame, so it declares nothing at the top level.

// A keyboard on the screen sends text, but no keys.
for (const type of ["pointerdown", "keydown", "beforeinput", "wheel"]) {
  const PAUSE_MS = 1000;
  let reportedAt = -Infinity;
  const report = (event) => {
    if (!event.isTrusted || event.timeStamp - reportedAt < PAUSE_MS) return;
    reportedAt = event.timeStamp;
    if (chrome.runtime?.id) chrome.runtime.sendMessage("touch"); // no ID if the extension has crashed
  };
  addEventListener(type, report, { capture: true, passive: true });
}

// That keyboard also shrinks the window, which would hide a field near the bottom.
addEventListener("resize", () => {
  if (document.activeElement?.matches(":read-write")) document.activeElement.scrollIntoView({ block: "nearest" });
});
