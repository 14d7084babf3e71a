using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Checks rules, feeds and indexes, and adds the missing ones if the caller is an administrator and none of them conflicts. The response is
/// <see cref="Declared"/>. Idempotent.
/// </summary>
/// <param name="Declarations">What the caller requires.</param>
/// <param name="IsCheckOnly">True to add nothing.</param>
internal sealed record Declare(ImmutableArray<Declaration> Declarations, bool IsCheckOnly) : IClientRequest
{
    /// <inheritdoc/>
    public TimeSpan? Timeout => null;
}

/// <summary>The response to <see cref="Declare"/>.</summary>
/// <param name="Unmet">The declarations that are not in effect.</param>
internal sealed record Declared(ImmutableArray<UnmetDeclaration> Unmet) : ClientReply;

/// <summary>A declaration that is not in effect.</summary>
/// <param name="Declaration">What to commit, or what is pending.</param>
/// <param name="State">Its state.</param>
/// <param name="Reason">The cause, in full sentences; may be empty.</param>
internal sealed record UnmetDeclaration(Declaration Declaration, DeclarationState State, string Reason);

/// <summary>The numeric values are part of the wire format.</summary>
internal enum DeclarationState
{
    /// <summary>The cluster lacks it, and repeating the request does not add it.</summary>
    Missing = 0,

    /// <summary>It would replace something, which only an operator may do.</summary>
    Conflicting = 1,

    /// <summary>The members have not decided on it in time. Repeating the request may add it.</summary>
    Undecided = 2,

    /// <summary>It is committed, but the rule is not yet in effect or the index is being built.</summary>
    Pending = 3,
}
