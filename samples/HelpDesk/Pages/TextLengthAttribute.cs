using System.ComponentModel.DataAnnotations;

namespace HelpDesk.Pages;

/// <summary>Counts a line break as one character, as the <c>maxlength</c> of a text area does. A browser submits it as two.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class TextLengthAttribute(int maximumLength) : StringLengthAttribute(maximumLength)
{
    public override bool IsValid(object? value) => base.IsValid((value as string)?.ReplaceLineEndings("\n"));
}
