create table users(id serial primary key, username text unique, email text unique, password_hash text, bio text, image text);
create table follows(follower int references users, followed int references users, primary key (follower, followed));
create table articles(id serial primary key, slug text unique, author_id int references users, title text, description text, body text,
                      created timestamptz default now(), updated timestamptz default now());
create index on articles(created);
create table tags(article_id int references articles on delete cascade, name text, primary key (article_id, name));
create index on tags(name);
create table fans(article_id int references articles on delete cascade, user_id int references users, primary key (article_id, user_id));
create table comments(id serial primary key, article_id int references articles on delete cascade, author_id int references users, body text,
                      created timestamptz default now());
create index on comments(article_id, created);
