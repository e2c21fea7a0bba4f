// The file may stay on a screen long after its last update, so the browser keeps the ages true.
const notice = document.getElementById("old-page");
const UNITS = [["year", 365 * 86400], ["week", 7 * 86400], ["day", 86400], ["hour", 3600], ["min", 60]];

function secondsSince(time) {
  return (Date.now() - Date.parse(time.dateTime)) / 1000;
}

function ago(seconds) {
  for (const [unit, length] of UNITS) {
    const count = Math.floor(seconds / length);
    if (count >= 1) return `${count} ${unit}${count > 1 && unit !== "min" ? "s" : ""} ago`;
  }
  return "just now";
}

function showAges() {
  for (const time of document.querySelectorAll("time")) {
    const seconds = secondsSince(time);
    // A time in the future means that a clock is wrong, and then the age is not known.
    time.textContent = seconds < -60 ? time.title : ago(seconds);
  }
  const isOld = secondsSince(notice.querySelector("time")) >= Number(notice.dataset.oldAfter);
  notice.hidden = !isOld;
  document.body.classList.toggle("old-page", isOld);
}

// An error page would never reload itself, so ask the server first. A file cannot be asked.
async function reload() {
  if (location.protocol !== "file:") {
    const answer = await fetch(location.href, { method: "HEAD", cache: "no-store" }).catch(() => null);
    if (!answer?.ok || answer.headers.get("Content-Length") === "0") return;
  }
  location.reload();
}

showAges();
setInterval(showAges, 10_000);
document.addEventListener("visibilitychange", showAges); // a phone stops the timers of a hidden page
setInterval(reload, Number(notice.dataset.reloadAfter) * 1000);
