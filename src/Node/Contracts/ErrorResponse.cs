using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The body of every error response.")]
internal sealed record ErrorResponse
{
    [Description("A stable error code, such as NotEnoughReplicas.")]
    public string Error { get; set; } = "";

    [Description("The cause and the next step.")]
    public string Message { get; set; } = "";

    [Description("For StaleWrite, the number that the next write ID must exceed. A string, because it can exceed 2^53.")]
    public string? Stamp { get; set; }

    [Description("For ConditionFailed, the index of the first condition that does not hold, from 0.")]
    public int? Condition { get; set; }

    [Description("For Unauthorized and Forbidden, true if the request must be repeated with the admin or viewer token.")]
    public bool? NeedsToken { get; set; }

    [Description("For NotEnoughReplicas, true if the missing nodes are known to be down, so that an immediate retry fails too.")]
    public bool? Outage { get; set; }
}
