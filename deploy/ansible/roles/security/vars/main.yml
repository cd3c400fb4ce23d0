---
# Whether certificates.sh issues the certificates, rather than the operator's own CA.
security_makes_certificates: >-
  {{ (security_dir ~ '/ca.key') is exists or (security_dir ~ '/ca.pem') is not exists }}
security_password_file: "{{ security_dir }}/password"
security_ca_file: "{{ security_dir }}/ca.pem"
security_installed_cas: "{{ installed | selectattr(1, 'eq', 'ca') | list }}"
