-- SPDX-License-Identifier: Apache-2.0
create table stock (item text primary key, amount int not null);
