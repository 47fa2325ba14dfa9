---
- name: Use the packages on the control machine
  when: cairn_package_dir | length > 0
  vars:
    cairn_debs: "{{ query('ansible.builtin.fileglob', (cairn_package_dir | expanduser | realpath) ~ '/' ~ item ~ '_*.deb') }}"
  block:
    - name: Check that there is one file for each package
      ansible.builtin.assert:
        that: cairn_debs | length == 1
        quiet: true
        fail_msg: >-
          {{ cairn_package_dir }} must hold exactly one {{ item }}_*.deb, but holds {{ cairn_debs | length }}.
          Set cairn_package_dir to the directory that scripts/build_packages.sh has filled.
      loop: "{{ cairn_wanted }}"

    - name: Copy the packages
      ansible.builtin.copy:
        src: "{{ cairn_debs[0] }}"
        dest: /var/cache/apt/{{ item }}.deb
        mode: "0644"
      loop: "{{ cairn_wanted }}"

- name: Refresh the package lists
  ansible.builtin.apt:
    update_cache: true
  changed_when: false

# The apt module takes one file at a time, but these packages must change version together.
- name: Install the packages in one transaction
  ansible.builtin.command:
    argv: "{{ [cairn_apt, cairn_downgrade, cairn_wanted | map('regex_replace', '^(.+)$', cairn_package_form) | list] | flatten }}"
  vars:
    cairn_apt: [apt-get, install, --yes, --no-remove, --no-install-recommends, -o, "DPkg::Lock::Timeout=120", -o, "DPkg::Options::=--force-confold"]
    cairn_downgrade: "{{ ['--allow-downgrades'] if cairn_allow_downgrade | bool else [] }}"
    # From 0.3 on, the version of a package ends with the Debian release that it was built for.
    cairn_full_version: "{{ cairn_package_version ~ ('+*' if cairn_package_version is match('(?!0[.][12][.])[0-9.]+$') else '') }}"
    cairn_package_form: >-
      {% if cairn_package_dir %}/var/cache/apt/\1.deb{% elif cairn_package_version %}\1={{ cairn_full_version }}{% else %}\1{% endif %}
  environment:
    DEBIAN_FRONTEND: noninteractive
    LC_ALL: C
  register: cairn_apt_result
  changed_when: "'Setting up' in cairn_apt_result.stdout"
