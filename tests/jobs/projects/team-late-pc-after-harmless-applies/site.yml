tasks:
  - name: Prices
    file:
      src: prices.txt
      dest: /home/deploy/prices.txt
