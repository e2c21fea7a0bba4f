// Empties the clipboard, which the worker cannot reach. Unlike navigator.clipboard, this needs no focus.

document.addEventListener("copy", (event) => {
  event.clipboardData.setData("text/plain", "");
  event.preventDefault();
});
document.execCommand("copy");
