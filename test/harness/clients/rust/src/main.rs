//! A web service that keeps texts in tgcache: in sessions, which use fred, and with redis-rs.
//! Its arguments are the URLs of the nodes.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Router, routing::put};
use redis::AsyncTypedCommands;
use redis::{cluster::ClusterClient, cluster_async::ClusterConnection};
use std::error::Error;
use tower_sessions::{Session, SessionManagerLayer};
use tower_sessions_redis_store::{RedisStore, fred::prelude::*};

type Answer<T> = Result<T, (StatusCode, String)>;

/// The test reads which error the application got.
fn failed(error: impl Error) -> (StatusCode, String) {
    (StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
}

async fn remember(session: Session, Path(key): Path<String>, text: String) -> Answer<()> {
    session.insert(&key, text).await.map_err(failed)
}

async fn recall(session: Session, Path(key): Path<String>) -> Answer<String> {
    Ok(session.get(&key).await.map_err(failed)?.unwrap_or_default())
}

type Cache = State<ClusterConnection>;

async fn set(State(mut cache): Cache, Path(key): Path<String>, text: String) -> Answer<()> {
    cache.set(key, text).await.map_err(failed)
}

async fn get(State(mut cache): Cache, Path(key): Path<String>) -> Answer<String> {
    Ok(cache.get(key).await.map_err(failed)?.unwrap_or_default())
}

async fn connect_fred(urls: &[String]) -> Result<Client, Box<dyn Error>> {
    let others: Vec<_> = urls[1..].iter().filter_map(|url| url.rsplit('/').next()).collect();
    let url = format!("{}?node={}", urls[0], others.join("&node="));
    let client = Builder::from_config(Config::from_url_clustered(&url)?)
        // Without a policy, fred does not connect again.
        .set_policy(ReconnectPolicy::default())
        .build()?;
    client.init().await?;
    Ok(client)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let urls: Vec<String> = std::env::args().skip(1).collect();
    let sessions = SessionManagerLayer::new(RedisStore::new(connect_fred(&urls).await?));
    let cache = ClusterClient::new(urls)?.get_async_connection().await?;
    let routes = Router::new()
        .route("/session/{key}", put(remember).get(recall))
        .route("/redis-rs/{key}", put(set).get(get))
        .layer(sessions)
        .with_state(cache);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    println!("started on port {}", listener.local_addr()?.port());
    Ok(axum::serve(listener, routes).await?)
}
