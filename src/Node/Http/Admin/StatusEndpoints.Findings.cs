using System.Text.Json;

namespace AkkaKv.Node;

/// <content>What an operator should know, and the next step.</content>
internal static partial class StatusEndpoints
{
    private static void WriteFindings(Utf8JsonWriter body, IReadOnlyCollection<Finding> findings)
    {
        // The first release knows this field alone.
        body.WriteStartArray("findings");
        foreach (var finding in findings) body.WriteStringValue($"{finding.What} {finding.NextStep}".TrimEnd());
        body.WriteEndArray();
        body.WriteStartArray("allFindings");
        foreach (var finding in findings)
        {
            body.WriteStartObject();
            body.WriteString("kind", finding.Kind);
            if (finding.Subject.Length > 0) body.WriteString("subject", finding.Subject);
            body.WriteString("what", finding.What);
            if (finding.Since is { } since) body.WriteString("since", KvJson.TimeOf(since.ToUnixTimeMilliseconds()));
            if (finding.NextStep.Length > 0) body.WriteString("nextStep", finding.NextStep);
            if (finding.Command.Length > 0) body.WriteString("command", finding.Command);
            body.WriteEndObject();
        }

        body.WriteEndArray();
    }
}
