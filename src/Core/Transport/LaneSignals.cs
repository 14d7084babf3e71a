namespace AkkaKv.Protocol;

/// <summary>A lane's actor sends this to itself, to flush the messages that reached its mailbox before it as one frame.</summary>
internal sealed class LanePump
{
    public static LanePump Instance { get; } = new();
}

/// <summary>A lane's actor sends this to itself periodically, to check deadlines and send heartbeats.</summary>
internal sealed class LaneTick
{
    public static LaneTick Instance { get; } = new();
}
