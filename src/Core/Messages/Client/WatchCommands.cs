namespace AkkaKv.Protocol;

/// <summary>
/// A message that controls a watch: <see cref="WatchKeys"/>, <see cref="ContinueWatch"/> or <see cref="CancelWatch"/>. An actor sends it to
/// <c>/user/kv</c> or to the <c>AkkaKvActor</c>, and receives <see cref="WatchUpdate"/> messages.
/// </summary>
public interface IWatchCommand : IProtocolMessage
{
    /// <summary>Distinguishes the watches of one actor. A new watch replaces the sender's watch with the same ID.</summary>
    string Id { get; }
}

/// <summary>Requests the next <see cref="WatchUpdate"/>. Send it after each batch, including a batch without events.</summary>
/// <param name="Id">The ID of the watch.</param>
public sealed record ContinueWatch(string Id = "") : IWatchCommand;

/// <summary>Ends a watch. There is no response, but an update that is already in flight may still arrive.</summary>
/// <param name="Id">The ID of the watch.</param>
public sealed record CancelWatch(string Id = "") : IWatchCommand;

/// <summary>The next part of an actor's watch. No other update follows until the actor sends <see cref="ContinueWatch"/>.</summary>
/// <param name="Id">The ID of the watch.</param>
/// <param name="Reply">A <see cref="WatchBatch"/>, or the <see cref="RequestFailure"/> that has ended the watch.</param>
public sealed record WatchUpdate(string Id, ClientReply Reply) : IProtocolMessage;
