using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>The message of an actor's periodic timer.</summary>
internal sealed class Tick : INoSerializationVerificationNeeded
{
    public static Tick Instance { get; } = new();
}
