using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.RazorPages;

namespace HelpDesk.Pages.Tickets;

public abstract class TicketPage : PageModel
{
    /// <summary>The same response as for a missing ticket, so that an agent cannot find out which tickets exist.</summary>
    protected IActionResult Denied()
    {
        var result = Partial("_Denied");
        result.StatusCode = StatusCodes.Status404NotFound;
        return result;
    }
}
