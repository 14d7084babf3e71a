using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <content>The conflict policies of the ring.</content>
internal static partial class StatusEndpoints
{
    private static void WriteConflicts(Utf8JsonWriter body, RingDocument ring)
    {
        var rules = ring.ConflictRules;
        body.WriteStartObject("conflicts");
        body.WriteString("default", ConflictPolicies.NameOf(rules.FirstOrDefault(rule => rule.Prefix.IsEmpty)?.Policy ?? ConflictPolicy.Siblings));
        foreach (var name in Enum.GetValues<ConflictPolicy>().Select(ConflictPolicies.NameOf).Distinct())
        {
            body.WriteStartArray(name);
            foreach (var rule in rules.Where(rule => ConflictPolicies.NameOf(rule.Policy) == name && !rule.Prefix.IsEmpty))
                body.WriteStringValue(Encoding.UTF8.GetString(rule.Prefix.AsSpan()));
            body.WriteEndArray();
        }

        body.WriteEndObject();
    }
}
