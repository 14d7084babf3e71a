using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A member's configured location or weight that differs from the ring, which records them only when the member joins.</summary>
/// <param name="Setting">The setting's key.</param>
/// <param name="Configured">Its value.</param>
/// <param name="InRing">The value that is in effect.</param>
/// <param name="Command">The command that stages the configured value.</param>
internal sealed record PlacementMismatch(string Setting, string Configured, string InRing, string Command)
{
    public static IEnumerable<PlacementMismatch> Of(MemberCard card, RingMember member)
    {
        var name = Findings.Quoted(member.Name);
        if (card.DataCenter != member.DataCenter)
        {
            yield return new(
                "akkakv.node.data-center", card.DataCenter, member.DataCenter,
                $"akkakv cluster move {name} --data-center {Findings.Quoted(card.DataCenter)}");
        }

        if (card.Rack != member.Rack)
            yield return new("akkakv.node.rack", card.Rack, member.Rack, $"akkakv cluster move {name} --rack {Findings.Quoted(card.Rack)}");

        if (card.Weight != member.Weight)
            yield return new("akkakv.node.weight", $"{card.Weight}", $"{member.Weight}", $"akkakv cluster weight {name} {card.Weight}");
    }

    public override string ToString() =>
        $"{Setting} is '{Configured}', but the ring has '{InRing}' for this node, and the setting applies only when a node joins. "
        + $"To apply it: {Command} && akkakv cluster commit. Otherwise, change the setting to '{InRing}'";
}
