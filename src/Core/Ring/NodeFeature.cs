namespace AkkaKv.Protocol;

/// <summary>
/// A fact about a ring (<see cref="RingDocument.Features"/>), or about a node's settings or progress (<see cref="LaneHello.Features"/>).
/// What a release can do is not a feature, but follows from its <see cref="ClusterVersion"/>, whose values share these lists. The numbers
/// are part of the disk and wire formats, and those below 52 that are missing here must not be reused.
/// </summary>
internal enum NodeFeature
{
    /// <summary>The ring has, or has had, strong keys.</summary>
    StrongKeys = 6,

    /// <summary>A backup has been restored into the cluster, so contexts can refer to restored versions.</summary>
    Restore = 15,

    /// <summary>
    /// The node's settings admit only trusted peers to its Akka port. Every member needs it while access control is enforced.
    /// </summary>
    ProtectedAkkaPort = 16,

    /// <summary>The node's Redis listener is on, so it has a publish/subscribe broker (<see cref="MessageKind.ChannelPublish"/>).</summary>
    Channels = 19,

    /// <summary>The ring's strong keys may hold the intents of transactions.</summary>
    Transactions = 26,

    /// <summary>
    /// Every write that the node has acknowledged at the default quorum has a copy in a larger data center. Only a node in a tiebreaker
    /// reports it.
    /// </summary>
    SecondCopies = 38,

    /// <summary>
    /// Automatic replacement is on, so the node acknowledges no sloppy write with W=2 that only two nodes without a common partition hold.
    /// </summary>
    ThirdCopies = 43,

    /// <summary>
    /// A client's lane may be silent while it has nothing in flight. A client asks for this in its hello, and a node of a large cluster
    /// grants it in its welcome.
    /// </summary>
    IdleClientLanes = 49,

    /// <summary>The node's settings let it use only rings that enforce access control, so no other ring is proposed.</summary>
    RequiresLogin = 52,
}
