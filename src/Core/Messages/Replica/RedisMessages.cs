namespace AkkaKv.Protocol;

/// <summary>A request for a node's Redis server. The receiver must report <see cref="NodeFeature.Channels"/>.</summary>
internal abstract record RedisRequest : ReplicaRequest;

/// <summary>Commits Redis commands at most once.</summary>
internal sealed record ForwardCommands(Wire.ForwardCommands Body) : RedisRequest;

/// <summary>The committed outcome of <see cref="ForwardCommands"/>. After any other response, the outcome is unknown.</summary>
internal sealed record ForwardedReplies(Wire.ForwardedReplies Body) : ReplicaReply;
