using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>The rules, feeds and indexes that an application requires. Each method adds one, and returns this instance.</summary>
/// <remarks>An empty prefix matches all keys. The methods throw <see cref="ArgumentException"/> for an invalid declaration.</remarks>
/// <example>
/// <code>
/// builder.Services.AddAkkaKvDeclarations(new AkkaKvDeclarations()
///     .Strong("lock/")
///     .Feed("product/", TimeSpan.FromDays(1))
///     .Index("sessions-by-user", "session/", "$.user"));
/// </code>
/// </example>
public sealed class AkkaKvDeclarations
{
    internal ImmutableArray<Declaration> All { get; private set; } = [];

    /// <summary>Requires strong keys, which locks, counters and transactions need.</summary>
    public AkkaKvDeclarations Strong(string prefix) => Add(new RuleDeclaration(prefix, ConflictPolicy.Strong));

    /// <summary>Requires that readers see only the latest of concurrent writes.</summary>
    public AkkaKvDeclarations LastWriteWins(string prefix) => Add(new RuleDeclaration(prefix, ConflictPolicy.LastWriteWins));

    /// <summary>Requires that a put without a context adds a sibling instead of replacing the value.</summary>
    public AkkaKvDeclarations KeepConcurrent(string prefix) => Add(new RuleDeclaration(prefix, ConflictPolicy.KeepConcurrent));

    /// <summary>Requires that readers see concurrent writes as siblings, which is the default.</summary>
    public AkkaKvDeclarations Siblings(string prefix) => Add(new RuleDeclaration(prefix, ConflictPolicy.Siblings));

    /// <summary>Requires a feed of the changes to a prefix, and the rule that its consumers need.</summary>
    /// <param name="prefix">The prefix.</param>
    /// <param name="retention">The minimum time to keep changes, in whole seconds, from 1 second to 365 days.</param>
    /// <param name="maxBytes">The minimum size limit of the log on each node; null for any. A new feed has 4 GiB by default.</param>
    public AkkaKvDeclarations Feed(string prefix, TimeSpan retention, long? maxBytes = null) =>
        Add(new FeedDeclaration(prefix, retention, maxBytes));

    /// <summary>Requires an index of a field of JSON values.</summary>
    /// <param name="name">The name that queries use: up to 64 ASCII letters, digits, dots, hyphens and underscores.</param>
    /// <param name="prefix">The prefix.</param>
    /// <param name="path">The field, such as <c>$.customer.id</c>. Its names are case-sensitive.</param>
    public AkkaKvDeclarations Index(string name, string prefix, string path)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(path);
        return FieldPath.TryParse(path, out var field, out var error)
            ? Add(new IndexDeclaration(name, prefix, field))
            : throw new ArgumentException(error, nameof(path));
    }

    private AkkaKvDeclarations Add(Declaration declaration)
    {
        _ = KeyText.ToBytes(declaration.Prefix);
        var all = All.Add(declaration);
        All = Declaration.Validate(all) is { } problem ? throw new ArgumentException(problem) : all;
        return this;
    }
}

/// <summary>Options for <see cref="AkkaKvDeclarationExtensions.DeclareAsync"/>.</summary>
public sealed record AkkaKvDeclarationOptions
{
    /// <summary>True to change nothing, even with admin rights.</summary>
    public bool CheckOnly { get; init; }

    /// <summary>
    /// True, the default, to wait until the rules are in effect and the indexes are ready. A new strong rule waits for every node.
    /// </summary>
    public bool WaitUntilReady { get; init; } = true;

    /// <summary>How long to wait for the cluster, the rules and the indexes. The default is 2 minutes; it can be infinite.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(2);
}
