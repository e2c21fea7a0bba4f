- name: Test the role's inputs
  assert: {that: site_clustered is boolean}
