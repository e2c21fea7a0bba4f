console.log(require("shout")("hello"));
