build/index.html: header.html index.html
	mkdir -p build
	cat $^ >$@
